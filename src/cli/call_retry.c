#include "cli/call_retry.h"

#include "base/clock.h"

#define RETRY_US      (20 * US_PER_S) /* without --timeout */
#define NOTE_RETRY_US (2 * US_PER_S)

/* Connections that break before any reply often mean a wrong port or scheme, which no wait corrects. */
#define ATTEMPTS_WITHOUT_REPLY 3

bool call_outcome_is_unknown(const struct call_attempt *attempt)
{
	if (!attempt->was_sent_whole)
		return false;
	if (call_secret_is_lost(attempt)) /* libcurl may have repeated the request unseen */
		return true;
	if (attempt->http.status < 300)
		return attempt->http.code != CURLE_OK;
	return attempt->http.status >= 500 && (!*attempt->code || attempt->http.status == 504);
}

bool call_is_transient(const struct call_attempt *attempt, unsigned made)
{
	if (strcmp(attempt->code, "no_node") == 0)
		return false;
	if (attempt->http.code == CURLE_COULDNT_CONNECT) /* a server that was there may restart */
		return made > 1 || attempt->server_has_replied || attempt->was_sent_whole;
	return strcmp(attempt->code, "idempotency_key_in_use") == 0 ||
	       attempt->http.code == CURLE_SEND_FAIL_REWIND || http_is_transient(attempt->http);
}

bool call_is_refusal(const struct call_attempt *attempt)
{
	const long status = attempt->http.status;

	if (status == 408 || call_is_transient(attempt, 1))
		return false;
	return status / 100 == 4 || status == 501;
}

static bool has_subcode(const struct call_attempt *attempt, const char *subcode)
{
	return attempt->subcode && strcmp(attempt->subcode, subcode) == 0;
}

bool call_secret_is_lost(const struct call_attempt *attempt)
{
	return has_subcode(attempt, "secret_not_replayed");
}

/* A full disk has no room for the key, but an order such as a garbage collection needs none. */
static bool fails_for_its_key(const struct call_attempt *attempt)
{
	if (!attempt->has_key)
		return false;
	return has_subcode(attempt, "idempotency_key_unsupported") ||
	       strcmp(attempt->code, "no_space") == 0;
}

static bool may_be_other_service(const struct call_attempt *attempt)
{
	return !attempt->server_has_replied && attempt->http.status < 300 &&
	       attempt->http.code != CURLE_COULDNT_CONNECT;
}

enum call_next call_retry_decide(struct call_history *history, const struct call_attempt *last)
{
	if (fails_for_its_key(last) && !history->may_be_done) {
		history->effect = CALL_ONCE;
		return CALL_AGAIN_WITHOUT_KEY;
	}
	history->made++;
	if (history->effect != CALL_READS)
		history->may_be_done |= call_outcome_is_unknown(last);
	if (history->effect == CALL_ONCE && last->was_sent_whole && last->http.status != 429) {
		/* The store can become unavailable between two writes of one request. */
		history->may_be_done |= strcmp(last->code, "unavailable") == 0;
		return CALL_ENDS;
	}
	if (may_be_other_service(last) && history->made >= ATTEMPTS_WITHOUT_REPLY)
		return CALL_ENDS;
	return call_is_transient(last, history->made) ? CALL_AGAIN : CALL_ENDS;
}

static int64_t earlier(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t command_deadline(const struct call_limits *limits)
{
	const int64_t start = limits->started_us;

	if (limits->timeout_us >= 0 && limits->wait_until_us > 0)
		return limits->wait_until_us;
	if (limits->timeout_us >= 0)
		return start + earlier(limits->timeout_us, INT64_MAX - start);
	if (limits->request_timeout_us > 0)
		return start + earlier(limits->request_timeout_us, RETRY_US);
	return start + RETRY_US;
}

int64_t call_retry_deadline(const struct call_limits *limits, long status)
{
	const int64_t deadline = command_deadline(limits);

	if (limits->is_for_note && status != 429)
		return earlier(deadline, limits->started_us + NOTE_RETRY_US);
	return deadline;
}
