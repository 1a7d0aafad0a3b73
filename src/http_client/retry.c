#include "http_client/retry.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"

#define RETRY_AFTER_MAX_S (365 * US_PER_DAY / US_PER_S)

int64_t http_retry_after_us(const char *value, const char *date, int64_t now_us)
{
	int64_t seconds = 0;

	if (value[strspn(value, "0123456789")] == '\0') {
		seconds = strtoll(value, NULL, 10); /* saturates */
	} else if (strchr(value, ':')) { /* libcurl also takes numbers for dates without a time */
		const int64_t until = curl_getdate(value, NULL), sent = curl_getdate(date, NULL);

		if (until >= 0)
			seconds = until - (sent >= 0 ? sent : now_us / US_PER_S);
	}
	if (seconds < 0)
		return 0;
	return (seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S) * US_PER_S;
}

/* A CDN answers 52x when it cannot get a reply from the server behind it. */
static bool is_transient_status(long status)
{
	if (status >= 502 && status <= 504)
		return true;
	return status == 429 || status / 10 == 52;
}

bool http_is_transient(struct http_attempt attempt)
{
	if (attempt.status >= 300) /* the status decides, even if the body was cut short */
		return is_transient_status(attempt.status);
	return attempt.code == CURLE_SEND_ERROR || attempt.code == CURLE_RECV_ERROR ||
	       attempt.code == CURLE_GOT_NOTHING || attempt.code == CURLE_PARTIAL_FILE ||
	       attempt.code == CURLE_HTTP2 || attempt.code == CURLE_HTTP2_STREAM;
}

int64_t http_retry_wait_us(struct backoff backoff_us, uint64_t earlier, int64_t retry_after_us,
			   uint64_t random)
{
	const int64_t delay_us = backoff_delay(backoff_us, earlier);
	const int64_t own_us = backoff_jitter(delay_us / 2, delay_us, random);

	if (own_us >= retry_after_us)
		return own_us;
	return retry_after_us + backoff_jitter(0, backoff_us.first / 2, random);
}

int64_t http_retry_next_us(const struct http_retry_policy *policy, struct http_attempt last,
			   unsigned made, int64_t left_us, uint64_t random)
{
	int64_t wait_us;

	assert(made > 0);
	if (!http_is_transient(last) || made >= policy->attempts ||
	    last.retry_after_us > policy->retry_after_max_us)
		return HTTP_RETRY_NEVER;
	wait_us = http_retry_wait_us(policy->backoff_us, made - 1, last.retry_after_us, random);
	return wait_us < left_us ? wait_us : HTTP_RETRY_NEVER;
}
