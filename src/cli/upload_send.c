#include "cli/upload_send.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/rand.h"
#include "cli/progress.h"
#include "cli/table.h"

#define REPLY_MAX ((size_t)64 << 20)
#define STALL_S   600L

static const struct http_retry_policy retry_policy = {
	.backoff_us = { US_PER_S, 30 * US_PER_S, 2 },
	.attempts = 6,
	.retry_after_max_us = 5 * US_PER_MIN,
};

struct transfer {
	struct upload_send *s;
	const struct upload_source *body;
	struct buf piece;
	size_t taken; /* of the piece */
	bool has_ended;
	struct err read_error;
	struct progress progress;
};

static size_t give_body(char *into, size_t size, size_t n, void *ctx)
{
	struct transfer *t = ctx;

	if (t->taken == t->piece.len) {
		t->taken = t->piece.len = 0;
		if (!t->body->next(t->body->ctx, &t->piece, &t->read_error))
			return CURL_READFUNC_ABORT;
	}
	n = t->piece.len - t->taken < size * n ? t->piece.len - t->taken : size * n;
	if (n > 0)
		memcpy(into, t->piece.ptr + t->taken, n);
	t->taken += n;
	t->s->sent += n;
	t->has_ended = n == 0 || (int64_t)t->s->sent == t->body->length;
	return n;
}

static size_t take_reply(char *bytes, size_t size, size_t n, void *ctx)
{
	struct buf *out = ctx;

	buf_add(out, bytes, size * n);
	return out->len > REPLY_MAX ? 0 : size * n;
}

static int show_progress(void *ctx, curl_off_t down_total UNUSED, curl_off_t down UNUSED,
			 curl_off_t total, curl_off_t sent)
{
	struct transfer *t = ctx;

	if (upload_order_is_first(&t->s->session->order, t->s->number))
		progress_show_bytes(&t->progress, (uint64_t)sent, (uint64_t)total);
	return 0;
}

static struct http_attempt perform(struct transfer *t, const char *target, const char *key)
{
	struct client *client = t->s->client;
	struct curl_slist *headers =
		client_prepare(client, "POST", target, "application/json", t->body->content_type);
	struct http_attempt attempt;
	CURL *curl = client->curl;

	if (key)
		headers = curl_slist_append(headers, arena_printf(client->in->mem,
								  "Idempotency-Key: %s", key));
	else /* it could not be repeated if the server had just closed an idle connection */
		curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
	curl_easy_setopt(curl, CURLOPT_POST, 1L);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)t->body->length);
	curl_easy_setopt(curl, CURLOPT_READFUNCTION, give_body);
	curl_easy_setopt(curl, CURLOPT_READDATA, t);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, STALL_S);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_reply);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, &t->s->reply);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, show_progress);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, t);
	attempt = client_attempt(client, curl_easy_perform(curl));
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 1L);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, NULL);
	curl_slist_free_all(headers);
	return attempt;
}

static bool attempt(struct upload_send *s, const char *target, const struct upload_source *body,
		    const char *key, struct err *err)
{
	struct transfer t = { .s = s, .body = body };
	CLEANUP(json) json_t *problem = NULL;
	struct arena *mem = s->client->in->mem;

	s->sent = s->reply.len = 0;
	progress_start(&t.progress);
	s->last = (struct call_attempt){ .http = perform(&t, target, key), .has_key = key != NULL };
	if (upload_order_is_first(&s->session->order, s->number))
		progress_clear(&t.progress);
	body->rewind(body->ctx);
	buf_free(&t.piece);
	if (s->last.http.status >= 400)
		problem = json_loadb((const char *)s->reply.ptr, s->reply.len, 0, NULL);
	s->last.was_sent_whole = t.has_ended;
	s->last.code = member(mem, problem, "code", "");
	s->last.detail = member(mem, problem, "detail", "");
	*err = t.read_error;
	return err->code == ERR_NONE;
}

static bool has_broken(struct http_attempt a)
{
	return a.status < 300 && (http_is_transient(a) || a.code == CURLE_SEND_FAIL_REWIND);
}

/* Only the first upload in the order retries, so that the others do not use up its attempts. */
static bool wait_to_retry(struct upload_send *s, struct rand *rand)
{
	const int64_t asked_us = s->last.http.retry_after_us;
	const int64_t wait_us = http_retry_wait_us(retry_policy.backoff_us, s->history.made - 1,
						   asked_us, rand_u64(rand));
	const char *why =
		has_broken(s->last.http) ? "the connection broke" : "the server is unavailable";
	struct arena *mem = s->client->in->mem;

	if (s->history.made >= retry_policy.attempts || asked_us > retry_policy.retry_after_max_us)
		return false;
	upload_order_slow_down(&s->session->order);
	if (!upload_order_is_first(&s->session->order, s->number)) {
		upload_order_await(&s->session->order, s->number);
	} else if (!s->session->is_stopped) {
		(void)fprintf(stderr, "%s: %s. Retrying in %.1f s.\n", text_cleaned(s->label, mem),
			      *s->last.detail ? text_cleaned(s->last.detail, mem) : why,
			      (double)wait_us / US_PER_S);
		usleep((useconds_t)wait_us);
	}
	return !s->session->is_stopped;
}

bool upload_send(struct upload_send *s, const char *target, const struct upload_source *body,
		 struct err *err)
{
	const char *key = body->one_time ? NULL : client_new_key(s->client);
	struct rand rand;

	rand_init_system(&rand);
	s->history.made = 0;
	if (s->client->protocol.verdict ==
	    SERVER_TOO_OLD) { /* one of several behind a load balancer */
		s->last = (struct call_attempt){ .http = client_attempt(s->client, CURLE_OK),
						 .code = "",
						 .detail = "" };
		return true;
	}
	while (attempt(s, target, body, key, err))
		if (upload_retry_decide(&s->history, &s->last) == UPLOAD_ENDS || body->one_time ||
		    !wait_to_retry(s, &rand))
			return true;
	return false;
}

enum exit_code upload_send_outcome(const struct upload_send *s)
{
	const char *label = text_cleaned(s->label, s->client->in->mem);
	const struct http_attempt last = s->last.http;
	enum exit_code code = EXIT_UNREACHABLE;

	if (last.status == 0 && has_broken(last))
		(void)fprintf(stderr,
			      "pinfold: the connection to %s broke during the upload of %s: %s\n",
			      s->client->base, label, curl_easy_strerror(last.code));
	else if (last.status != 0 || !s->session->is_stopped)
		code = client_outcome(s->client, last.code, buf_slice(&s->reply));
	return code;
}
