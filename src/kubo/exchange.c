#include "kubo/exchange.h"

#include <ctype.h>
#include <stdio.h>

#include "base/alloc.h"
#include "kubo/transfer.h"

#define ERROR_BODY_MAX 4096
#define SEND_BUFFER    (512L * 1024)

struct kubo_exchange {
	struct kubo_request request;
	struct kubo_relay *relay; /* NULL: the rest is used */
	void *relayed;
	struct clock clock;
	struct curl_node *node;
	CURLM *multi;
	CURL *easy;
	struct slice unsent;
	bool body_ended, done;
	CURLcode result;
	int64_t moved_at; /* mono */
	struct lines lines;
	struct buf error_body;
	char error[KUBO_TEXT_MAX + 1]; /* reported within a reply with status 200 */
};

static size_t on_read(char *into, size_t size, size_t n, void *ctx)
{
	struct kubo_exchange *x = ctx;
	size_t len = x->unsent.len < size * n ? x->unsent.len : size * n;

	if (len == 0)
		return x->body_ended ? 0 : CURL_READFUNC_PAUSE;
	memcpy(into, x->unsent.ptr, len);
	x->unsent = SLICE_OF(x->unsent.ptr + len, x->unsent.len - len);
	x->moved_at = clock_mono_us(&x->clock);
	return len;
}

static bool on_line(void *ctx, struct slice line)
{
	struct kubo_exchange *x = ctx;
	json_t *object = json_loadb((const char *)line.ptr, line.len, 0, NULL);
	bool ok = json_is_object(object);

	if (ok && json_object_get(object, "Message"))
		reply_error_text(line, x->error);
	else if (ok && x->request.each)
		x->request.each(x->request.ctx, object);
	json_decref(object);
	return ok;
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

	x->moved_at = clock_mono_us(&x->clock);
	if (status_of(x) == 200)
		return lines_feed(&x->lines, SLICE_OF(bytes, size * n), on_line, x) ? size * n : 0;
	buf_add(&x->error_body, bytes, size * n);
	return x->error_body.len > ERROR_BODY_MAX ? 0 : size * n;
}

static size_t on_header(char *bytes, size_t size, size_t n, void *ctx)
{
	transfer_stream_error(SLICE_OF(bytes, size * n), ((struct kubo_exchange *)ctx)->error);
	return size * n;
}

bool kubo_exchange_open(const struct kubo_request *request, struct kubo_exchange **out,
			struct err *err)
{
	CLEANUP(kubo_exchange_free) struct kubo_exchange *x = xcalloc(1, sizeof(*x));
	CLEANUP(arena_free) struct arena *mem = arena_new();

	x->request = *request;
	x->relay = request->node->relay;
	if (x->relay) {
		x->relayed = x->relay->open(x->relay, request);
		*out = TAKE(x);
		return true;
	}
	clock_init_system(&x->clock);
	if (!curl_node_new(request->node, &x->clock, NULL, &x->node, err))
		return false;
	if (request->content_type) {
		const char *type = arena_printf(mem, "Content-Type: %s", request->content_type);

		x->node->headers = curl_slist_append(x->node->headers, type);
		x->node->headers = curl_slist_append(x->node->headers, "Expect:");
	}
	x->multi = curl_multi_init();
	x->easy = curl_node_handle(x->node);
	curl_easy_setopt(x->easy, CURLOPT_URL,
			 arena_printf(mem, "%.*s%s", SLICE_FMT(buf_slice(&x->node->base)),
				      request->command));
	if (request->content_type) {
		curl_easy_setopt(x->easy, CURLOPT_POSTFIELDS, NULL);
		curl_easy_setopt(x->easy, CURLOPT_POSTFIELDSIZE, -1L);
		curl_easy_setopt(x->easy, CURLOPT_READFUNCTION, on_read);
		curl_easy_setopt(x->easy, CURLOPT_READDATA, x);
		curl_easy_setopt(x->easy, CURLOPT_UPLOAD_BUFFERSIZE, SEND_BUFFER);
	}
	curl_easy_setopt(x->easy, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(x->easy, CURLOPT_WRITEDATA, x);
	curl_easy_setopt(x->easy, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(x->easy, CURLOPT_HEADERDATA, x);
	if (!x->multi || curl_multi_add_handle(x->multi, x->easy) != CURLM_OK) {
		err_set(err, ERR_INTERNAL, "cannot start a call to Kubo");
		return false;
	}
	*out = TAKE(x);
	return true;
}

static bool outcome(struct kubo_exchange *x, struct err *err)
{
	long status = status_of(x);

	if (status != 0 && status != 200)
		reply_error_text(buf_slice(&x->error_body), x->error);
	if (*x->error) /* 400 and 500 come from the command, anything else from what guards it */
		return err_set(err,
			       status == 200 || status == 400 || status == 500 ? ERR_INVALID
									       : ERR_UNAVAILABLE,
			       "Kubo: %s", x->error);
	if (x->result != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "Kubo: %s", curl_easy_strerror(x->result));
	return lines_end(&x->lines, on_line, x) ||
	       err_set(err, ERR_UNAVAILABLE, "Kubo's reply is not JSON");
}

/* Runs the transfer until it is over, or needs more of the body. */
static bool pump(struct kubo_exchange *x, struct err *err)
{
	x->moved_at = clock_mono_us(&x->clock);
	curl_easy_pause(x->easy, CURLPAUSE_CONT);
	while (!x->done) {
		const CURLMsg *msg;
		int n;

		if (curl_multi_perform(x->multi, &n) != CURLM_OK)
			return err_set(err, ERR_INTERNAL, "the call to Kubo failed in libcurl");
		msg = curl_multi_info_read(x->multi, &n);
		if (msg) {
			x->done = true;
			x->result = msg->data.result;
		} else if (x->unsent.len == 0 && !x->body_ended) {
			return true;
		} else if (x->request.cancel && atomic_load(x->request.cancel)) {
			return err_set(err, ERR_CANCELED, "the call to Kubo was cancelled");
		} else if (clock_mono_us(&x->clock) - x->moved_at > x->request.idle_us) {
			return err_set(err, ERR_UNAVAILABLE, "Kubo did not answer in time");
		} else {
			curl_multi_poll(x->multi, NULL, 0, 1000, NULL);
		}
	}
	return outcome(x, err);
}

bool kubo_exchange_write(struct kubo_exchange *x, struct slice bytes, struct err *err)
{
	bool ok;

	if (x->relay)
		return x->relay->write(x->relayed, bytes, false, err);
	x->unsent = bytes;
	ok = pump(x, err);
	x->unsent = SLICE_LIT("");
	return ok;
}

bool kubo_exchange_finish(struct kubo_exchange *x, struct err *err)
{
	if (x->relay)
		return x->relay->write(x->relayed, SLICE_LIT(""), true, err);
	x->body_ended = true;
	return pump(x, err);
}

void kubo_exchange_free(struct kubo_exchange *x)
{
	if (!x)
		return;
	if (x->relay)
		x->relay->free(x->relayed);
	if (x->multi)
		curl_multi_remove_handle(x->multi, x->easy);
	curl_easy_cleanup(x->easy);
	curl_multi_cleanup(x->multi);
	curl_node_free(x->node);
	lines_free(&x->lines);
	buf_free(&x->error_body);
	xfree(x);
}

bool kubo_exchange_call(const struct kubo_request *request, struct err *err)
{
	CLEANUP(kubo_exchange_free) struct kubo_exchange *x = NULL;

	return kubo_exchange_open(request, &x, err) && kubo_exchange_finish(x, err);
}

const char *kubo_escape(struct slice text, struct arena *mem)
{
	char *out = arena_alloc(mem, 3 * text.len + 1), *at = out;

	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < 0x80 && isalnum(text.ptr[i]))
			*at++ = (char)text.ptr[i];
		else
			at += snprintf(at, 4, "%%%02X", text.ptr[i]);
	}
	*at = '\0';
	return out;
}
