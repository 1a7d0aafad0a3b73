#include "cli/client_tries.h"

#include <poll.h>

#include "auth/bytes.h"
#include "base/clock.h"
#include "base/rand.h"
#include "cli/outcome.h"
#include "cli/table.h"

#define KEY_BYTES 16

static const struct backoff backoff_us = { .first = US_PER_S / 5,
					   .max = 5 * US_PER_S,
					   .factor = 2 };

static int64_t now_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_mono_us(&clock);
}

const char *client_new_key(struct client *client)
{
	struct rand rand;

	rand_init_system(&rand);
	return hex_random(&rand, KEY_BYTES, client->in->mem);
}

struct client_tries client_tries_begin(struct client *client, enum call_effect effect)
{
	client->may_be_done = false;
	return (struct client_tries){
		.client = client,
		.key = effect == CALL_KEYED ? client_new_key(client) : NULL,
		.history = { .effect = effect },
		.limits = { .started_us = now_us(),
			    .wait_until_us = client->in->wait_until_us,
			    .timeout_us = given_duration(client->in, "timeout", -1),
			    .request_timeout_us = client->timeout_us },
	};
}

struct curl_slist *client_tries_prepare(const struct client_tries *tries,
					struct curl_slist *headers)
{
	struct client *client = tries->client;

	if (tries->key)
		headers = curl_slist_append(
			headers, arena_printf(client->in->mem, "Idempotency-Key: %s", tries->key));
	/* libcurl itself repeats a request if a connection that it has reused breaks. */
	if (tries->history.effect == CALL_ONCE)
		curl_easy_setopt(client->curl, CURLOPT_FRESH_CONNECT, 1L);
	curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
	return headers;
}

static enum call_next record(struct client_tries *tries, CURLcode sent, struct slice body)
{
	struct client *client = tries->client;
	const struct http_attempt http = client_attempt(client, sent);
	CLEANUP(json) json_t *problem = NULL;
	enum call_next next;
	long header_bytes = 0;

	if (http.status >= 400)
		problem = json_loadb((const char *)body.ptr, body.len, 0, NULL);
	curl_easy_getinfo(client->curl, CURLINFO_REQUEST_SIZE, &header_bytes);
	tries->last = (struct call_attempt){
		.http = http,
		.code = member(client->in->mem, problem, "code", ""),
		.detail = member(client->in->mem, problem, "detail", ""),
		.subcode = member(client->in->mem, problem, "subcode", NULL),
		.has_key = tries->key != NULL,
		.was_sent_whole = header_bytes > 0, /* as far as is known */
		.server_has_replied = client->has_had_reply,
	};
	next = call_retry_decide(&tries->history, &tries->last);
	client->status = http.status;
	client->has_had_reply |= http.status > 0;
	client->may_be_done = tries->history.may_be_done;
	if (next == CALL_ENDS && http.status / 100 == 2)
		client->has_given_up = false;
	return next;
}

/* A rate limit meets most requests of a long command, so it is named once. */
static void say_retry(const struct client_tries *tries, int64_t wait_us)
{
	struct client *client = tries->client;
	const struct call_attempt *last = &tries->last;
	const char *why = last->detail;

	if (last->http.status == 429) {
		if (!client->has_met_rate_limit)
			(void)fputs("note: The server limits the rate of requests, so this takes "
				    "longer.\n",
				    stderr);
		client->has_met_rate_limit = true;
		return;
	}
	if (tries->limits.is_for_note || last->http.status < 300)
		return;
	if (!*why)
		why = "the server is unavailable";
	(void)fprintf(stderr, "note: Retrying in %.1f s after HTTP %ld: %s\n",
		      (double)wait_us / US_PER_S, last->http.status,
		      text_cleaned(why, client->in->mem));
}

static bool wait_to_retry(struct client_tries *tries)
{
	struct client *client = tries->client;
	const struct http_attempt last = tries->last.http;
	const int64_t deadline_us = call_retry_deadline(&tries->limits, last.status);
	const bool is_paced = last.status == 429 && last.retry_after_us > 0; /* so no back-off */
	struct rand rand;
	int64_t wait_us;

	/* Otherwise a command with many arguments would wait out one outage for each. */
	if (client->has_given_up)
		return false;
	rand_init_system(&rand);
	wait_us = http_retry_wait_us(backoff_us, is_paced ? 0 : tries->history.made - 1,
				     last.retry_after_us, rand_u64(&rand));
	if (wait_us >= deadline_us - now_us() || wait_us > US_PER_DAY) {
		client->has_given_up = !tries->limits.is_for_note;
		return false;
	}
	say_retry(tries, wait_us);
	poll(NULL, 0, (int)(wait_us / US_PER_MS));
	return true;
}

bool client_tries_again(struct client_tries *tries, CURLcode sent, struct slice body)
{
	const enum call_next next = record(tries, sent, body);

	if (next == CALL_AGAIN_WITHOUT_KEY) {
		tries->key = NULL;
		return true;
	}
	return next == CALL_AGAIN && wait_to_retry(tries);
}

void client_tries_end(struct client_tries *tries, CURLcode sent, struct slice body)
{
	(void)record(tries, sent, body);
}

enum exit_code client_tries_outcome(const struct client_tries *tries, struct slice body)
{
	struct client *client = tries->client;
	enum exit_code code = EXIT_FAILED;

	if (tries->history.may_be_done && call_secret_is_lost(&tries->last))
		(void)fputs("pinfold: the server's reply was lost, and it cannot repeat a reply "
			    "that has a secret\n",
			    stderr);
	else
		code = client_outcome(client, tries->last.http.code, body);
	if (code && tries->history.may_be_done)
		say_outcome_unknown(client->in);
	return code;
}
