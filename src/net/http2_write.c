/* Replies as HTTP/2 frames. */
#include <stdio.h>

#include "base/alloc.h"
#include "net/http2.h"

#define SEND_BYTES (64 * 1024) /* of frames that are collected for one write */

/* ---- the unsent reply, which counts against max_unsent ---- */

static size_t unsent(const struct http2_stream *s)
{
	return s->out.len - s->out_at;
}

void http2_discard(struct http2_stream *s)
{
	conn_count_held(s->session->conn, -(ssize_t)s->out.len);
	buf_free(&s->out);
	s->out_at = 0;
	s->write_due_ms = 0;
}

static void restart_write_timeout(struct http2_stream *s)
{
	http2_set_timeout(s, &s->write_due_ms, s->session->conn->loop->server->options.write_ms);
}

/* Takes over `bytes`. */
static void append(struct http2_stream *s, struct buf *bytes)
{
	if (bytes->len == 0)
		return;
	conn_count_held(s->session->conn, (ssize_t)bytes->len - (ssize_t)s->out_at);
	if (s->out.len == 0) {
		s->out = *bytes;
		*bytes = (struct buf){ 0 };
		restart_write_timeout(s);
		return;
	}
	buf_drop(&s->out, s->out_at);
	s->out_at = 0;
	buf_add_slice(&s->out, buf_slice(bytes));
}

/* ---- header blocks ---- */

/* Adds the fields of `lines`, each "Name: value\r\n".  nghttp2 copies and lower-cases the names. */
static void add_lines(struct buf *fields, struct slice lines)
{
	while (lines.len > 0) {
		struct slice value = slice_cut(&lines, '\n'), name = slice_cut(&value, ':');
		nghttp2_nv field = { (uint8_t *)(uintptr_t)name.ptr,
				     (uint8_t *)(uintptr_t)value.ptr + 1, name.len, value.len - 2,
				     NGHTTP2_NV_FLAG_NONE };

		buf_add(fields, &field, sizeof(field));
	}
}

static void add_field(struct buf *fields, const char *name, const char *value)
{
	nghttp2_nv field = { (uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
			     strlen(value), NGHTTP2_NV_FLAG_NONE };

	buf_add(fields, &field, sizeof(field));
}

static const nghttp2_nv *fields_of(const struct buf *fields, size_t *n)
{
	*n = fields->len / sizeof(nghttp2_nv);
	return (const nghttp2_nv *)(const void *)fields->ptr;
}

static void submit_trailers(struct http2_stream *s)
{
	struct buf fields = { 0 };
	const nghttp2_nv *at;
	size_t n;

	add_lines(&fields, buf_slice(&s->trailers));
	at = fields_of(&fields, &n);
	nghttp2_submit_trailer(s->session->ng, s->id, at, n);
	buf_free(&fields);
}

static ssize_t read_reply(nghttp2_session *ng UNUSED, int32_t id UNUSED, uint8_t *to, size_t room,
			  uint32_t *flags, nghttp2_data_source *source, void *ctx UNUSED)
{
	struct http2_stream *s = source->ptr;
	size_t n = unsent(s) < room ? unsent(s) : room;

	if (n == 0 && !s->out_ends)
		return NGHTTP2_ERR_DEFERRED;
	if (n > 0)
		memcpy(to, s->out.ptr + s->out_at, n);
	s->out_at += n;
	s->framed += n;
	if (unsent(s) > 0) {
		restart_write_timeout(s);
		return (ssize_t)n;
	}
	http2_discard(s);
	if (s->x) /* its next piece may be waiting for room */
		exchange_poke(s->x);
	if (s->out_ends)
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (s->out_ends && s->trailers.len > 0) {
		*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
		submit_trailers(s);
	}
	return (ssize_t)n;
}

/* `length` is NULL for a reply of unknown length. */
static void submit_head(struct http2_stream *s, const struct http_response *res, const char *type,
			const char *length, bool has_body)
{
	const nghttp2_data_provider body = { .source.ptr = s, .read_callback = read_reply };
	struct loop *loop = s->session->conn->loop;
	const char *common = loop->server->options.app.headers;
	struct buf fields = { 0 };
	const nghttp2_nv *at;
	char status[12];
	size_t n;

	snprintf(status, sizeof(status), "%u", res->status);
	add_field(&fields, ":status", status);
	add_lines(&fields, slice_str(loop_date(loop)));
	if (type)
		add_field(&fields, "content-type", type);
	if (length)
		add_field(&fields, "content-length", length);
	if (common && !s->x->req.rewriter)
		add_lines(&fields, slice_str(common));
	add_lines(&fields, buf_slice(&res->headers));
	at = fields_of(&fields, &n);
	nghttp2_submit_response(s->session->ng, s->id, at, n, has_body ? &body : NULL);
	buf_free(&fields);
	s->x->head_sent = true;
}

/* ---- replies ---- */

static void note_status(struct http2_stream *s, unsigned status)
{
	loop_count(s->session->conn->loop, COUNT_RESPONSES + (status / 100) % 6, 1);
	conn_tell_answered(s->session->conn, s->x, status);
	if (s->phase == STREAM_QUEUED)
		s->phase = STREAM_ANSWERING;
}

static void finish(struct http2_stream *s)
{
	s->out_ends = true;
	s->x->sent_all = true;
	nghttp2_session_resume_data(s->session->ng, s->id);
	http2_detach(s);
}

static void reply_whole(struct http2_stream *s, struct http_response *res)
{
	const struct http_rewriter *rewriter = s->x->req.rewriter;
	bool bodiless, has_body;
	char length[24];

	note_status(s, res->status);
	if (rewriter)
		rewriter->whole(rewriter, res);
	bodiless = res->status == 204 || res->status == 304;
	has_body = !bodiless && s->x->req.method != METHOD_HEAD && res->body.len > 0;
	snprintf(length, sizeof(length), "%zu", res->body.len);
	submit_head(s, res, res->content_type, bodiless || rewriter ? NULL : length, has_body);
	if (has_body) {
		s->x->sent = res->body.len;
		append(s, &res->body);
		buf_add_slice(&s->trailers, buf_slice(&res->trailers));
	}
	finish(s);
}

void http2_reset(struct http2_stream *s, uint32_t code)
{
	nghttp2_submit_rst_stream(s->session->ng, 0, s->id, code);
	http2_discard(s);
	s->out_ends = false; /* what was cut must not look complete */
	http2_detach(s);
}

void http2_refuse(struct http2_stream *s, unsigned status, const char *why)
{
	const struct http_app *app = &s->session->conn->loop->server->options.app;
	const struct http_rewriter *rewriter = s->x->req.rewriter;
	struct http_response res = { .status = status, .content_type = "text/plain" };

	app->error_body(app->ctx, status, why, s->x->req.path, &res.body, &res.content_type);
	if (!s->x->head_sent) {
		if (status == 503)
			http_response_header(&res, "Retry-After", SLICE_LIT("1"));
		reply_whole(s, &res);
	} else if (rewriter) { /* its protocol reports errors in trailers */
		rewriter->whole(rewriter, &res);
		buf_add_slice(&s->trailers, buf_slice(&res.headers));
		finish(s);
	} else {
		http2_reset(s, NGHTTP2_INTERNAL_ERROR);
	}
	http_response_clear(&res);
}

static void request_next_piece(struct http2_stream *s, const struct news *news)
{
	struct exchange *x = s->x;

	if (news->busy || unsent(s) >= HIGH_WATER)
		return;
	if (x->stream && news->idle) {
		conn_timer(x, 1000);
		return;
	}
	if (news->idle) {
		if (!x->timer) /* bytes that arrive do not prolong the pause */
			conn_timer(x, HTTP_CONSUME_PAUSE_MS);
		return;
	}
	if (!x->stream) {
		if (x->in.len == 0 && !x->in_end)
			return;
		x->chunk = x->in;
		x->in = (struct buf){ 0 };
		x->chunk_last = x->in_end;
		nghttp2_session_consume_stream(s->session->ng, s->id, s->unconsumed);
		s->unconsumed = 0;
		conn_count_buffered(x, x->head_held);
	}
	exchange_claim(x, x->stream ? JOB_NEXT : JOB_CHUNK);
	loop_queue(x->loop, x);
}

static void reply_pieces(struct http2_stream *s, struct news *news)
{
	struct exchange *x = s->x;
	const struct http_rewriter *rewriter = x->req.rewriter;

	/* A stream's head goes at once, a consumer's with its first piece. */
	if (!x->head_sent && (x->stream || news->out.len > 0 || news->end) && !news->failed) {
		char length[24];

		note_status(s, x->res.status);
		snprintf(length, sizeof(length), "%llu", (unsigned long long)x->length);
		submit_head(s, &x->res, rewriter ? rewriter->content_type : x->res.content_type,
			    x->sized && !rewriter ? length : NULL, x->req.method != METHOD_HEAD);
	}
	if (x->head_sent && x->req.method == METHOD_HEAD) {
		finish(s);
		return;
	}
	if (x->head_sent && news->out.len > 0) {
		if (rewriter && rewriter->piece)
			rewriter->piece(rewriter, &news->out);
		x->sent += news->out.len;
		append(s, &news->out);
		nghttp2_session_resume_data(s->session->ng, s->id);
	}
	if (news->failed) {
		http2_refuse(s, 500, "the request failed");
	} else if (news->end) {
		buf_add_slice(&s->trailers, buf_slice(&x->res.trailers));
		if (rewriter && s->trailers.len == 0)
			buf_add_str(&s->trailers, rewriter->trailers);
		finish(s);
	} else {
		request_next_piece(s, news);
	}
}

void http2_reply(struct http2_stream *s)
{
	struct http2 *h = s->session;
	struct exchange *x = s->x;

	if (x->instead) {
		reply_whole(s, x->instead);
	} else if (!x->consume && x->res.status == 0) {
		http2_refuse(s, 500, "the handler did not send a reply");
	} else if (x->consume || x->stream) {
		struct news news = conn_take_news(x);

		reply_pieces(s, &news);
		buf_free(&news.out);
	} else {
		reply_whole(s, &x->res);
	}
	http2_flush(h);
}

/* ---- frames ---- */

/* Collects frames in `out` and returns whether more may follow. */
static bool collect_frames(struct http2 *h, struct buf *out, bool *failed)
{
	while (out->len < SEND_BYTES) {
		const uint8_t *bytes;
		ssize_t n = nghttp2_session_mem_send(h->ng, &bytes);

		*failed = n < 0;
		if (n <= 0)
			return false;
		buf_add(out, bytes, (size_t)n);
	}
	return true;
}

void http2_flush(struct http2 *h)
{
	struct conn *c = h->conn;
	struct buf *out = &c->loop->head;
	bool more = true, failed = false;

	while (more && c->state == CONN_HTTP2 && conn_unsent(c) < HIGH_WATER) {
		struct slice frames;

		out->len = 0;
		more = collect_frames(h, out, &failed);
		frames = buf_slice(out);
		if (frames.len > 0)
			conn_send(c, &frames, 1);
	}
	if (c->state != CONN_HTTP2)
		return;
	if (failed)
		conn_close(c);
	else if (!nghttp2_session_want_read(h->ng) && !nghttp2_session_want_write(h->ng))
		conn_finish(c);
}

bool http2_shed(struct http2 *h)
{
	struct http2_stream *largest = NULL;
	size_t waiting = 0;

	for (struct http2_stream *s = LIST_FIRST(&h->streams); s; s = LIST_NEXT(s, link)) {
		waiting += s->out.len > 0;
		if (!largest || s->out.len > largest->out.len)
			largest = s;
	}
	if (waiting < 2)
		return false;
	http2_reset(largest, NGHTTP2_ENHANCE_YOUR_CALM);
	http2_flush(h);
	return true;
}
