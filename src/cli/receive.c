#include "cli/receive.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/rand.h"
#include "cli/table.h"
#include "cli/unpack.h"

#define REFUSAL_MAX  ((size_t)64 << 10)
#define BUFFER_BYTES (256L << 10)
#define STALL_S      180L /* longer than a wait for a slot and a failover */

static const struct http_retry_policy retry_policy = {
	.backoff_us = { US_PER_S / 2, 10 * US_PER_S, 2 },
	.attempts = 3, /* in a row that bring nothing */
	.retry_after_max_us = US_PER_MIN,
};

struct reception {
	CURL *curl;
	struct receive_taker taker;
	struct buf *refusal;
};

static size_t take_reply(char *bytes, size_t size, size_t n, void *ctx)
{
	const struct reception *r = ctx;
	long status = 0;

	n *= size;
	curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 != 2) {
		buf_add(r->refusal, bytes, n);
		return r->refusal->len > REFUSAL_MAX ? 0 : n;
	}
	if (status != (r->taker.from > 0 ? 206 : 200))
		return 0;
	return r->taker.take(r->taker.ctx, SLICE_OF(bytes, n)) ? n : 0;
}

/* It lets the next request of this download outlast the expiry of the credential. */
static void keep_resume_token(struct client *client)
{
	const char *token = client_reply_header(client, "Pinfold-Resume");

	if (!*token)
		return;
	xfree(client->resume);
	client->resume = xstrdup(token);
}

struct http_attempt receive_once(struct client *client, const char *route,
				 struct receive_taker taker, struct buf *refusal)
{
	struct curl_slist *headers = client_prepare(client, "GET", route, "*/*", NULL);
	struct reception r = { .curl = client->curl, .taker = taker, .refusal = refusal };
	struct http_attempt result;

	if (client->resume)
		headers = curl_slist_append(headers,
					    arena_printf(client->in->mem, "Pinfold-Resume: %s",
							 client->resume));
	if (taker.from > 0)
		curl_easy_setopt(client->curl, CURLOPT_RANGE,
				 arena_printf(client->in->mem, "%" PRIu64 "-", taker.from));
	curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_TIME, STALL_S);
	curl_easy_setopt(client->curl, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
	curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, take_reply);
	curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, &r);
	result = client_attempt(client, curl_easy_perform(client->curl));
	keep_resume_token(client);
	curl_slist_free_all(headers);
	return result;
}

/* A directory can take many requests, so a rate limit is waited out however often it is met. */
bool receive_waits_to_retry(struct receive_retries *retries, struct http_attempt last)
{
	struct rand rand;
	int64_t wait_us;

	rand_init_system(&rand);
	retries->made = last.status == 429 ? 1 : retries->made + 1;
	wait_us =
		http_retry_next_us(&retry_policy, last, retries->made, INT64_MAX, rand_u64(&rand));
	if (wait_us == HTTP_RETRY_NEVER)
		return false;
	usleep((useconds_t)wait_us);
	return true;
}

struct sink {
	struct receiver *r;
	struct buf *out; /* NULL: `fd` */
	int fd, write_errno;
	uint64_t written;
	struct buf refusal;
};

static bool take_bytes(void *ctx, struct slice bytes)
{
	struct sink *s = ctx;

	if (s->out) {
		buf_add_slice(s->out, bytes);
		return true;
	}
	if (!write_fully(s->fd, bytes)) {
		s->write_errno = errno;
		return false;
	}
	s->written += bytes.len;
	s->r->bytes += bytes.len;
	progress_show_received(&s->r->progress, s->r->bytes, s->r->total);
	return true;
}

static enum exit_code receive(struct sink *s, const char *route, const char *name)
{
	struct client *client = s->r->client;
	struct receive_retries retries = { 0 };
	struct http_attempt last;
	enum exit_code code;

	do {
		const struct receive_taker taker = { .take = take_bytes,
						     .ctx = s,
						     .from = s->written };

		s->refusal.len = 0;
		if (s->out)
			s->out->len = 0;
		last = receive_once(client, route, taker, &s->refusal);
		if (s->written > taker.from)
			retries.made = 0;
	} while (receive_waits_to_retry(&retries, last));
	if (last.code != CURLE_OK || last.status / 100 != 2)
		progress_clear(&s->r->progress);
	if (s->write_errno) {
		fprintf(stderr, "pinfold: cannot write %s: %s\n",
			text_cleaned(name, client->in->mem), strerror(s->write_errno));
		code = EXIT_FAILED;
	} else {
		code = client_outcome(client, last.code, buf_slice(&s->refusal));
	}
	buf_free(&s->refusal);
	return code;
}

enum exit_code receive_to_fd(struct receiver *r, const char *route, int fd, const char *name)
{
	return receive(&(struct sink){ r, NULL, fd }, route, name);
}

enum exit_code receive_to_buf(struct receiver *r, const char *route, struct buf *out)
{
	return receive(&(struct sink){ r, out }, route, "");
}
