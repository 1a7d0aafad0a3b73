#include "kubo/exchange.h"

#include <assert.h>

#include "base/alloc.h"
#include "kubo/exchange_reply.h"
#include "kubo/transfer.h"

#define SEND_BUFFER (512L * 1024)
#define POLL_MAX_US US_PER_S

struct kubo_connection {
	struct clock clock;
	struct curl_node *node;
	CURLM *multi;
	unsigned n_exchanges;
};

struct kubo_exchange {
	struct kubo_connection *c;
	CURL *easy;
	struct curl_slist *headers; /* NULL: those of the node */
	int64_t idle_us;
	int64_t moved_at;      /* mono */
	bool waits_for_caller; /* so the node is not to blame for the time since then */
	struct slice unsent;   /* during a step */
	bool last, done;
	CURLcode result;
	struct exchange_reply reply;
};

bool kubo_connection_new(const struct kubo_node *node, struct kubo_connection **out,
			 struct err *err)
{
	CLEANUP(kubo_connection_free) struct kubo_connection *c = xcalloc(1, sizeof(*c));

	clock_init_system(&c->clock);
	if (!curl_node_new(node, &c->clock, NULL, &c->node, err))
		return false;
	c->multi = curl_multi_init();
	if (!c->multi)
		alloc_failed(sizeof(*c));
	*out = TAKE(c);
	return true;
}

void kubo_connection_free(struct kubo_connection *c)
{
	if (!c)
		return;
	assert(c->n_exchanges == 0);
	curl_multi_cleanup(c->multi);
	curl_node_free(c->node);
	xfree(c);
}

static size_t on_read(char *into, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;
	size_t len = x->unsent.len < size * n ? x->unsent.len : size * n;

	if (len == 0)
		return x->last ? 0 : CURL_READFUNC_PAUSE;
	memcpy(into, x->unsent.ptr, len);
	x->unsent = SLICE_OF(x->unsent.ptr + len, x->unsent.len - len);
	x->moved_at = clock_mono_us(&x->c->clock);
	return len;
}

static long status_of(const struct kubo_exchange *x)
{
	long status = 0;

	curl_easy_getinfo(x->easy, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static size_t on_body(char *bytes, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;

	x->moved_at = clock_mono_us(&x->c->clock);
	if (x->reply.bytes.len >= KUBO_PIECE_BYTES)
		return CURL_WRITEFUNC_PAUSE;
	return exchange_reply_body(&x->reply, status_of(x), SLICE_OF(bytes, size * n)) ? size * n
										       : 0;
}

static size_t on_header(char *bytes, size_t size, size_t n, void *ctx)
{
	exchange_reply_header(&((struct kubo_exchange *)ctx)->reply, SLICE_OF(bytes, size * n));
	return size * n;
}

static void stream_body(struct kubo_exchange *x, const char *type, struct arena *mem)
{
	for (const struct curl_slist *h = x->c->node->headers; h; h = h->next)
		x->headers = curl_slist_append(x->headers, h->data);
	x->headers = curl_slist_append(x->headers, arena_printf(mem, "Content-Type: %s", type));
	x->headers = curl_slist_append(x->headers, "Expect:");
	curl_easy_setopt(x->easy, CURLOPT_HTTPHEADER, x->headers);
	curl_easy_setopt(x->easy, CURLOPT_POSTFIELDS, NULL);
	curl_easy_setopt(x->easy, CURLOPT_POSTFIELDSIZE, -1L);
	curl_easy_setopt(x->easy, CURLOPT_READFUNCTION, on_read);
	curl_easy_setopt(x->easy, CURLOPT_READDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_UPLOAD_BUFFERSIZE, SEND_BUFFER);
	/* libcurl could not send the body again if the node had closed an idle connection. */
	curl_easy_setopt(x->easy, CURLOPT_FRESH_CONNECT, 1L);
}

struct kubo_exchange *kubo_exchange_open(struct kubo_connection *c,
					 const struct kubo_request *request)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct kubo_exchange *x = xmalloc(sizeof(*x));

	*x = (struct kubo_exchange){ .c = c,
				     .easy = curl_node_handle(c->node),
				     .idle_us = request->idle_us,
				     .waits_for_caller = true };
	curl_easy_setopt(x->easy, CURLOPT_URL,
			 arena_printf(mem, "%.*s%s", SLICE_FMT(buf_slice(&c->node->base)),
				      request->command));
	if (request->content_type)
		stream_body(x, request->content_type, mem);
	curl_easy_setopt(x->easy, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(x->easy, CURLOPT_WRITEDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(x->easy, CURLOPT_HEADERDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_PRIVATE, x);
	if (curl_multi_add_handle(c->multi, x->easy) != CURLM_OK)
		alloc_failed(sizeof(*x));
	c->n_exchanges++;
	return x;
}

static bool advance_all(struct kubo_connection *c, struct err *err)
{
	const CURLMsg *msg;
	int n;

	if (curl_multi_perform(c->multi, &n) != CURLM_OK)
		return err_set(err, ERR_UNAVAILABLE, "the call to Kubo failed in libcurl");
	while ((msg = curl_multi_info_read(c->multi, &n))) {
		struct kubo_exchange *ended;
		char *data;

		curl_easy_getinfo(msg->easy_handle, CURLINFO_PRIVATE, &data);
		ended = (void *)data;
		ended->done = true;
		ended->result = msg->data.result;
	}
	return true;
}

static bool run_until(struct kubo_exchange *x, int64_t until_us, struct err *err)
{
	while (!x->done) {
		int64_t now, wait;

		if (!advance_all(x->c, err))
			return false;
		x->waits_for_caller =
			x->reply.bytes.len >= KUBO_PIECE_BYTES || (x->unsent.len == 0 && !x->last);
		if (x->done || x->waits_for_caller)
			break;
		now = clock_mono_us(&x->c->clock);
		if (now - x->moved_at > x->idle_us)
			return err_set(err, ERR_UNAVAILABLE, "Kubo did not answer in time");
		if (now >= until_us)
			break;
		wait = until_us - now < POLL_MAX_US ? until_us - now : POLL_MAX_US;
		curl_multi_poll(x->c->multi, NULL, 0, (int)(wait / US_PER_MS) + 1, NULL);
	}
	return true;
}

bool kubo_exchange_step(struct kubo_exchange *x, struct kubo_step *step, struct err *err)
{
	int64_t now = clock_mono_us(&x->c->clock);
	bool ok;

	assert(x->headers || (step->last && step->body.len == 0));
	if (x->waits_for_caller)
		x->moved_at = now;
	x->unsent = step->body;
	x->last = step->last;
	if (!x->done)
		curl_easy_pause(x->easy, CURLPAUSE_CONT);
	ok = run_until(x, now + step->wait_us, err);
	step->body = x->unsent;
	x->last = step->last && step->body.len == 0;
	x->unsent = SLICE_LIT("");
	buf_add_slice(step->reply, buf_slice(&x->reply.bytes));
	x->reply.bytes.len = 0;
	if (!ok || !x->done)
		return ok;
	step->done = exchange_reply_end(&x->reply, status_of(x),
					x->result ? curl_easy_strerror(x->result) : NULL, err);
	return step->done;
}

void kubo_exchange_free(struct kubo_exchange *x)
{
	if (!x)
		return;
	curl_multi_remove_handle(x->c->multi, x->easy);
	curl_easy_cleanup(x->easy);
	curl_slist_free_all(x->headers);
	exchange_reply_free(&x->reply);
	x->c->n_exchanges--;
	xfree(x);
}
