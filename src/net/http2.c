/* The session, and requests out of frames. */
#include "net/http2.h"

#include "base/alloc.h"
#include "net/url.h"

#define STREAM_WINDOW     (256 * 1024)
#define CONNECTION_WINDOW (4 * 1024 * 1024)
#define MAX_RESETS        1000 /* in a burst; a client that causes more is disconnected */
#define RESETS_PER_S      100  /* that are forgotten */
#define STREAM_OVERHEAD   1024 /* bytes; what nghttp2 and this file keep of a stream */

static const struct http_server_options *options_of(const struct http2_stream *s)
{
	return &s->session->conn->loop->server->options;
}

/* ---- timeouts ---- */

static void on_timer(uv_timer_t *timer);

static void arm_timer(struct http2 *h, uint64_t due_ms)
{
	uint64_t now = uv_now(&h->conn->loop->uv);

	if (due_ms == 0 || due_ms >= h->timer_due_ms || !h->timer)
		return;
	h->timer_due_ms = due_ms;
	uv_timer_start(h->timer, on_timer, due_ms > now ? due_ms - now : 0, 0);
}

void http2_set_timeout(struct http2_stream *s, uint64_t *due_ms, unsigned ms)
{
	*due_ms = uv_now(&s->session->conn->loop->uv) + ms;
	arm_timer(s->session, *due_ms);
}

static bool take_if_due(uint64_t *due_ms, uint64_t now)
{
	if (*due_ms == 0 || *due_ms > now)
		return false;
	*due_ms = 0;
	return true;
}

static void phase_timed_out(struct http2_stream *s)
{
	struct loop *loop = s->session->conn->loop;

	if (s->phase == STREAM_QUEUED && exchange_cancel(s->x)) {
		loop_count(loop, COUNT_LATE, 1);
		http2_refuse(s, 503, "the server is overloaded");
	} else if (s->phase == STREAM_RECEIVING && s->unconsumed > 0) {
		/* The handler is behind, not the client. */
		http2_set_timeout(s, &s->phase_due_ms, options_of(s)->body_ms);
	} else if (s->phase == STREAM_RECEIVING) {
		loop_count(loop, COUNT_TIMEOUTS, 1);
		http2_refuse(s, 408, "the request took too long to arrive");
	}
}

static void on_timer(uv_timer_t *timer)
{
	struct http2 *h = timer->data;
	uint64_t now = uv_now(timer->loop);
	struct http2_stream *s;

	h->timer_due_ms = UINT64_MAX;
	LIST_FOREACH(s, &h->streams, link)
	{
		if (take_if_due(&s->deadline_ms, now) && s->x)
			http2_refuse(s, 408, "the caller's deadline has passed");
		if (take_if_due(&s->phase_due_ms, now) && s->x)
			phase_timed_out(s);
		if (take_if_due(&s->write_due_ms, now)) {
			loop_count(h->conn->loop, COUNT_TIMEOUTS, 1);
			http2_reset(s, NGHTTP2_CANCEL);
		}
		arm_timer(h, s->deadline_ms);
		arm_timer(h, s->phase_due_ms);
		arm_timer(h, s->write_due_ms);
	}
	http2_flush(h);
}

/* ---- streams ---- */

void http2_detach(struct http2_stream *s)
{
	struct exchange *x = s->x;

	if (!x)
		return;
	(void)exchange_cancel(x); /* a handler that has not started need not run */
	s->x = NULL;
	x->http2 = NULL;
	if (x->sent > 0)
		s->receipt = receipt_ref(x->receipt);
	conn_release(s->session->conn, x);
}

static void free_stream(struct http2_stream *s)
{
	LIST_REMOVE(s, link);
	receipts_add(s->session->conn, s->receipt, s->framed);
	http2_discard(s);
	buf_free(&s->trailers);
	xfree(s);
}

/*
 * Counts what a stream holds against max_buffered.  A connection's only stream always fits, as an
 * HTTP/1 request does, and is bounded by the limits on connections.  Further streams may use only half
 * of the limit, so that they cannot keep other clients from sending bodies.
 */
static bool stream_fits(struct http2_stream *s)
{
	const bool alone = LIST_FIRST(&s->session->streams) == s && !LIST_NEXT(s, link);

	return conn_count_buffered(s->x, s->x->head_held + s->x->in.len) <=
		       options_of(s)->max_buffered / 2 ||
	       alone;
}

static void count_head(struct http2_stream *s)
{
	s->x->head_held = STREAM_OVERHEAD + arena_size(s->x->req.mem);
	s->no_room |= !stream_fits(s);
}

static void refuse_for_room(struct http2_stream *s)
{
	loop_count(s->session->conn->loop, COUNT_REFUSED, 1);
	http2_refuse(s, 503, "too many requests are being received; retry later");
}

/* The stream, if its request is still wanted. */
static struct http2_stream *open_stream(const struct http2 *h, int32_t id)
{
	struct http2_stream *s = nghttp2_session_get_stream_user_data(h->ng, id);

	return s && s->x ? s : NULL;
}

static bool is_request_head(const nghttp2_frame *frame)
{
	return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static int on_begin_headers(nghttp2_session *ng, const nghttp2_frame *frame, void *ctx)
{
	struct http2 *h = ctx;
	struct http2_stream *s;

	if (!is_request_head(frame))
		return 0;
	s = xcalloc(1, sizeof(*s));
	s->session = h;
	s->id = frame->hd.stream_id;
	s->x = conn_new_exchange(h->conn);
	s->x->http2 = s;
	LIST_INSERT_HEAD(&h->streams, s, link);
	nghttp2_session_set_stream_user_data(ng, s->id, s);
	deadline_clear(&h->conn->due);
	http2_set_timeout(s, &s->phase_due_ms, options_of(s)->head_ms);
	return 0;
}

static int on_stream_close(nghttp2_session *ng, int32_t id, uint32_t code UNUSED, void *ctx)
{
	struct http2_stream *s = nghttp2_session_get_stream_user_data(ng, id);
	struct http2 *h = ctx;

	if (!s)
		return 0;
	http2_detach(s);
	free_stream(s);
	if (LIST_EMPTY(&h->streams))
		conn_move(h->conn, CONN_HTTP2);
	return 0;
}

/* ---- the head of a request ---- */

static int on_header(nghttp2_session *ng UNUSED, const nghttp2_frame *frame, const uint8_t *name,
		     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags UNUSED,
		     void *ctx)
{
	struct http2_stream *s = open_stream(ctx, frame->hd.stream_id);
	struct http_header field = { SLICE_OF(name, name_len), SLICE_OF(value, value_len) };
	struct arena *mem;

	if (!s || !is_request_head(frame))
		return 0;
	s->head_bytes += name_len + value_len + 4;
	count_head(s);
	if (s->head_bytes > options_of(s)->max_head || s->no_room)
		return 0;
	mem = s->x->req.mem;
	field.value = arena_copy(mem, field.value);
	if (slice_eq_str(field.name, ":method"))
		s->method = field.value;
	else if (slice_eq_str(field.name, ":path"))
		s->target = field.value;
	else if (slice_eq_str(field.name, ":authority"))
		field.name = SLICE_LIT("host");
	if (slice_starts_with(field.name, ":"))
		return 0;
	field.name = arena_copy(mem, field.name);
	s->headers = arena_grow(mem, s->headers, s->n_headers, &s->cap_headers, sizeof(field));
	s->headers[s->n_headers++] = field;
	return 0;
}

static bool refuse_malformed(struct http2_stream *s, unsigned status, const char *why)
{
	loop_count(s->session->conn->loop, COUNT_PARSE_ERRORS, 1);
	http2_refuse(s, status, why);
	return false;
}

static bool parse_method(struct slice text, enum http_method *out)
{
	for (unsigned m = METHOD_GET; m <= METHOD_OPTIONS; m++) {
		if (slice_eq_str(text, http_method_name((enum http_method)m))) {
			*out = (enum http_method)m;
			return true;
		}
	}
	return false;
}

static bool take_head(struct http2_stream *s)
{
	struct http_request *req = &s->x->req;
	struct slice rest = s->target;

	req->headers = s->headers;
	req->n_headers = s->n_headers;
	if (s->head_bytes > options_of(s)->max_head || s->n_headers > HTTP1_MAX_HEADERS)
		return refuse_malformed(s, 431, "the headers are too long");
	if (!parse_method(s->method, &req->method))
		return refuse_malformed(s, 501, "unknown HTTP method");
	req->path = slice_cut(&rest, '?');
	req->query = rest;
	if (!slice_starts_with(req->path, "/"))
		return refuse_malformed(s, 400, "the request target is not a path");
	if (!url_path_ok(req->path))
		return refuse_malformed(s, 400, "the path does not decode to valid UTF-8");
	return true;
}

static bool lane_is_full(const struct exchange *x)
{
	if (x->on_loop || x->lane == &x->pool->lanes[LANE_AT_ONCE])
		return false;
	return x->lane == &x->pool->lanes[LANE_USUAL]
		       ? loop_queue_is_full(x->loop)
		       : x->lane->queued > x->loop->server->options.max_queued;
}

/* Streams share a socket, so an overloaded server cannot leave one of them unread. */
static void dispatch(struct http2_stream *s)
{
	struct loop *loop = s->session->conn->loop;
	struct exchange *x = s->x;

	if (lane_is_full(x)) {
		loop_count(loop, COUNT_REFUSED, 1);
		http2_refuse(s, 503, "the server is overloaded");
		return;
	}
	conn_dispatch(x);
}

static void begin_request(struct http2_stream *s)
{
	struct exchange *x = s->x;

	count_head(s);
	if (s->no_room) {
		refuse_for_room(s);
		return;
	}
	if (!take_head(s))
		return;
	x->req.http2 = true;
	conn_choose_way(x);
	s->max_body = x->req.max_body ? x->req.max_body : options_of(s)->max_body;
	if (x->req.timeout_ms > 0)
		http2_set_timeout(s, &s->deadline_ms, x->req.timeout_ms);
	http2_set_timeout(s, &s->phase_due_ms, options_of(s)->body_ms);
	if (x->req.body_stream)
		dispatch(s);
}

/* ---- its body ---- */

static int on_data(nghttp2_session *ng, uint8_t flags UNUSED, int32_t id, const uint8_t *data,
		   size_t len, void *ctx)
{
	struct http2_stream *s = open_stream(ctx, id);

	nghttp2_session_consume_connection(ng, len);
	if (!s)
		return 0;
	if (s->x->req.body_stream) {
		buf_add(&s->x->in, data, len);
		s->unconsumed += len;
		if (!stream_fits(s)) {
			refuse_for_room(s);
			return 0;
		}
		http2_set_timeout(s, &s->phase_due_ms, options_of(s)->body_ms);
		exchange_poke(s->x);
		return 0;
	}
	if (s->x->in.len + len > s->max_body) {
		refuse_malformed(s, 413, "the body is too long");
		return 0;
	}
	buf_add(&s->x->in, data, len);
	nghttp2_session_consume_stream(ng, id, len);
	if (!conn_count_body(s->x)) {
		loop_count(s->session->conn->loop, COUNT_REFUSED, 1);
		http2_refuse(s, 503, "too many request bodies are being received; retry later");
	}
	return 0;
}

static void end_request(struct http2_stream *s)
{
	struct exchange *x = s->x;

	if (x->req.body_stream) {
		s->phase = STREAM_ANSWERING;
		x->in_end = true;
		exchange_poke(x);
		return;
	}
	s->phase = STREAM_QUEUED;
	http2_set_timeout(s, &s->phase_due_ms, options_of(s)->queue_ms);
	x->req.body = buf_slice(&x->in);
	dispatch(s);
}

static bool ends_stream(const nghttp2_frame *frame)
{
	return (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
	       (frame->hd.flags & NGHTTP2_FLAG_END_STREAM);
}

static int on_frame_received(nghttp2_session *ng UNUSED, const nghttp2_frame *frame, void *ctx)
{
	struct http2_stream *s = open_stream(ctx, frame->hd.stream_id);

	if (s && is_request_head(frame))
		begin_request(s);
	if (s && s->x && ends_stream(frame))
		end_request(s);
	return 0;
}

/* Counts a reset.  False if the client causes them too fast. */
static bool allow_reset(struct http2 *h)
{
	const uint64_t now = uv_now(&h->conn->loop->uv), each_ms = 1000 / RESETS_PER_S;

	if (h->resets_forgotten_ms < now)
		h->resets_forgotten_ms = now;
	h->resets_forgotten_ms += each_ms;
	return h->resets_forgotten_ms - now < MAX_RESETS * each_ms;
}

static int on_frame_sent(nghttp2_session *ng, const nghttp2_frame *frame, void *ctx)
{
	struct http2 *h = ctx;

	/* The reply is complete, so the rest of the request is not needed (RFC 9113 8.1). */
	if (ends_stream(frame) &&
	    nghttp2_session_get_stream_remote_close(ng, frame->hd.stream_id) == 0)
		nghttp2_submit_rst_stream(ng, 0, frame->hd.stream_id, NGHTTP2_NO_ERROR);
	/* Resets that a client provokes bypass the limit on those that it sends. */
	if (frame->hd.type == NGHTTP2_RST_STREAM &&
	    frame->rst_stream.error_code != NGHTTP2_NO_ERROR && !allow_reset(h))
		nghttp2_session_terminate_session(ng, NGHTTP2_ENHANCE_YOUR_CALM);
	return 0;
}

/* ---- the session ---- */

static nghttp2_session *new_session(struct http2 *h)
{
	nghttp2_session_callbacks *callbacks;
	nghttp2_option *option;
	nghttp2_session *ng;

	if (nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&option) != 0)
		alloc_failed(sizeof(*h));
	nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_received);
	nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
	nghttp2_option_set_no_auto_window_update(option, 1);
	nghttp2_option_set_no_closed_streams(option, 1);
	nghttp2_option_set_stream_reset_rate_limit(option, MAX_RESETS, RESETS_PER_S);
	nghttp2_option_set_max_continuations(option, 16);
	if (nghttp2_session_server_new2(&ng, callbacks, h, option) != 0)
		alloc_failed(sizeof(*h));
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(callbacks);
	return ng;
}

void http2_start(struct conn *c)
{
	const nghttp2_settings_entry settings[] = {
		{ NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, HTTP2_MAX_STREAMS },
		{ NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW },
	};
	struct http2 *h = xcalloc(1, sizeof(*h));

	h->conn = c;
	h->ng = new_session(h);
	h->timer = xmalloc(sizeof(*h->timer));
	h->timer_due_ms = UINT64_MAX;
	uv_timer_init(&c->loop->uv, h->timer);
	h->timer->data = h;
	LIST_INIT(&h->streams);
	nghttp2_submit_settings(h->ng, 0, settings, ARRAY_LEN(settings));
	nghttp2_session_set_local_window_size(h->ng, 0, 0, CONNECTION_WINDOW);
	c->http2 = h;
	conn_move(c, CONN_HTTP2);
}

bool http2_was_used(const struct http2 *h)
{
	return nghttp2_session_get_last_proc_stream_id(h->ng) > 0;
}

void http2_input(struct http2 *h, struct slice in)
{
	const bool was_used = http2_was_used(h);

	if (nghttp2_session_mem_recv(h->ng, in.ptr, in.len) < 0) {
		loop_count(h->conn->loop, COUNT_PARSE_ERRORS, 1);
		conn_close(h->conn);
		return;
	}
	if (!was_used && http2_was_used(h) && conn_must_end(h->conn))
		http2_drain(h);
	else
		http2_flush(h);
}

void http2_drain(struct http2 *h)
{
	struct http2_stream *s;

	nghttp2_submit_goaway(h->ng, 0, nghttp2_session_get_last_proc_stream_id(h->ng),
			      NGHTTP2_NO_ERROR, NULL, 0);
	LIST_FOREACH(s, &h->streams, link)
	{
		if (s->x)
			exchange_time_up(s->x);
	}
	http2_flush(h);
}

static void free_timer(uv_handle_t *timer)
{
	xfree(timer);
}

void http2_detach_all(struct http2 *h)
{
	struct http2_stream *s;

	LIST_FOREACH(s, &h->streams, link)
	{
		http2_detach(s);
	}
	if (h->timer)
		uv_close((uv_handle_t *)h->timer, free_timer);
	h->timer = NULL;
}

void http2_free(struct http2 *h)
{
	if (!h)
		return;
	nghttp2_session_del(h->ng);
	for (struct http2_stream *s = LIST_FIRST(&h->streams), *next; s; s = next) {
		next = LIST_NEXT(s, link);
		free_stream(s);
	}
	xfree(h);
}
