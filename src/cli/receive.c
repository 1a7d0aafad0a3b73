#include "cli/receive.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/rand.h"
#include "cli/table.h"
#include "http_client/transport.h"

#define REFUSAL_MAX  ((size_t)64 << 10)
#define BUFFER_BYTES (256L << 10)
#define STALL_S      180L /* longer than a wait for a slot and a failover */

static const struct http_retry_policy retry_policy = {
	.backoff_us = { US_PER_S / 2, 10 * US_PER_S, 2 },
	.attempts = 3, /* in a row that bring nothing */
	.retry_after_max_us = US_PER_MIN,
};

struct sink {
	struct receiver *r;
	struct buf *out; /* NULL: `fd` */
	int fd, write_errno;
	uint64_t from, written;
	struct buf refusal;
};

static bool write_all(struct sink *s, const char *bytes, size_t n)
{
	while (n > 0) {
		const ssize_t written = write(s->fd, bytes, n);

		if (written < 0 && errno == EINTR)
			continue;
		if (written < 0) {
			s->write_errno = errno;
			return false;
		}
		bytes += written;
		n -= (size_t)written;
	}
	return true;
}

static size_t take_bytes(char *bytes, size_t size, size_t n, void *ctx)
{
	struct sink *s = ctx;
	long status = 0;

	n *= size;
	curl_easy_getinfo(s->r->client->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 != 2) {
		buf_add(&s->refusal, bytes, n);
		return s->refusal.len > REFUSAL_MAX ? 0 : n;
	}
	if (s->out) {
		buf_add(s->out, bytes, n);
		return n;
	}
	if (status != (s->from > 0 ? 206 : 200) || !write_all(s, bytes, n))
		return 0;
	s->written += n;
	s->r->bytes += n;
	progress_show_received(&s->r->progress, s->r->bytes, s->r->total);
	return n;
}

static struct http_attempt attempt(struct sink *s, const char *route)
{
	struct client *client = s->r->client;
	struct curl_slist *headers = client_prepare(client, "GET", route, "*/*", NULL);
	struct http_attempt result;

	s->refusal.len = 0;
	s->from = s->written;
	if (s->out)
		s->out->len = 0;
	if (s->from > 0)
		curl_easy_setopt(client->curl, CURLOPT_RANGE,
				 arena_printf(client->in->mem, "%" PRIu64 "-", s->from));
	curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_TIME, STALL_S);
	curl_easy_setopt(client->curl, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
	curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, take_bytes);
	curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, s);
	result = transport_perform(client->curl);
	curl_slist_free_all(headers);
	return result;
}

/* A directory has many files, so a rate limit is waited out however often it is met. */
static enum exit_code receive(struct sink *s, const char *route, bool ranged, const char *name)
{
	struct client *client = s->r->client;
	struct http_attempt last;
	enum exit_code code;
	struct rand rand;

	rand_init_system(&rand);
	for (unsigned made = 1;; made++) {
		int64_t wait_us;

		last = attempt(s, route);
		if (s->written > s->from || last.status == 429)
			made = 1;
		wait_us = http_retry_next_us(&retry_policy, last, made, INT64_MAX, rand_u64(&rand));
		if (wait_us == HTTP_RETRY_NEVER || (s->written > 0 && !ranged))
			break;
		usleep((useconds_t)wait_us);
	}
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

enum exit_code receive_to_fd(struct receiver *r, const char *route, bool ranged, int fd,
			     const char *name)
{
	return receive(&(struct sink){ r, NULL, fd }, route, ranged, name);
}

enum exit_code receive_to_buf(struct receiver *r, const char *route, struct buf *out)
{
	return receive(&(struct sink){ r, out }, route, false, "");
}
