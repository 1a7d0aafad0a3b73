#include "net/conn.h"

#include <assert.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "net/http2.h"

#define JUST_OPENED_MS 1000

/* ---- states --------------------------------------------------------------------------- */

bool conn_must_end(const struct conn *c)
{
	return c->loop->stop > (c->lasting ? STOP_CLIENTS : STOP_NO);
}

void conn_move(struct conn *c, enum conn_state to)
{
	static const enum phase phases[] = {
		[CONN_NEW] = PHASE_HEAD,      [CONN_IDLE] = PHASE_IDLE,
		[CONN_HEAD] = PHASE_HEAD,     [CONN_PUT_OFF] = PHASE_PUT_OFF,
		[CONN_BODY] = PHASE_BODY,     [CONN_BUSY] = PHASE_QUEUE,
		[CONN_LINGER] = PHASE_LINGER, [CONN_HTTP2] = PHASE_IDLE,
	};

	assert(c->state != CONN_CLOSED);
	c->state = to;
	c->body_came = false;
	if (to == CONN_CLOSED)
		deadline_clear(&c->due);
	else if ((to == CONN_NEW || to == CONN_HTTP2) && conn_must_end(c))
		loop_deadline(c->loop, PHASE_LINGER, &c->due);
	else
		loop_deadline(c->loop, phases[to], &c->due);
}

static void on_closed(uv_handle_t *handle)
{
	struct conn *c = handle->data;

	tls_free(c->tls);
	http1_free(&c->h1);
	http2_free(c->http2);
	receipts_end(&c->receipts);
	buf_free(&c->tail);
	xfree(c);
}

/* So that the client cannot take what it has for the whole, and the kernel keeps none of it. */
static void reset(struct conn *c)
{
	const struct linger at_once = { .l_onoff = 1 };
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0)
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

void conn_cut(struct conn *c)
{
	if (c->state == CONN_CLOSED)
		return;
	reset(c);
	conn_close(c);
}

void conn_close(struct conn *c)
{
	struct loop *loop = c->loop;

	if (c->state == CONN_CLOSED)
		return;
	if (c->ends_by_close)
		reset(c);
	receipts_measure(c);
	conn_move(c, CONN_CLOSED);
	deadline_clear(&c->write_due);
	if (c->x)
		conn_detach(c);
	if (c->http2)
		http2_detach_all(c->http2);
	*(c->prev ? &c->prev->next : &loop->conns) = c->next;
	if (c->next)
		c->next->prev = c->prev;
	loop->n_conns--;
	loop->held -= c->held;
	atomic_fetch_sub(&loop->server->lasting, c->lasting);
	atomic_fetch_sub(&loop->server->open, 1);
	if (c->counted)
		peer_table_leave(loop->server->peers, &c->peer);
	uv_close((uv_handle_t *)&c->tcp, on_closed);
}

/* ---- exchanges ------------------------------------------------------------------------ */

static void on_timer_closed(uv_handle_t *handle)
{
	xfree(handle);
}

static void stop_timer(struct exchange *x)
{
	if (x->timer)
		uv_close((uv_handle_t *)x->timer, on_timer_closed);
	x->timer = NULL;
}

static void on_timer(uv_timer_t *timer)
{
	struct exchange *x = timer->data;

	stop_timer(x);
	exchange_time_up(x);
}

void conn_timer(struct exchange *x, unsigned ms)
{
	if (x->loop->stop != STOP_NO)
		ms = 0;
	if (!x->timer) {
		x->timer = xmalloc(sizeof(*x->timer));
		uv_timer_init(&x->loop->uv, x->timer);
		x->timer->data = x;
	}
	uv_timer_start(x->timer, on_timer, ms, 0);
}

static void drop(struct exchange *x)
{
	struct loop *loop = x->loop;

	stop_timer(x);
	if (exchange_drop(x))
		loop->n_exchanges--;
}

void conn_release(struct conn *c, struct exchange *x)
{
	conn_tell_ended(c, x);
	x->conn = NULL;
	drop(x);
}

void conn_detach(struct conn *c)
{
	struct exchange *x = c->x;

	c->x = NULL;
	if (x->sent > 0)
		receipts_add(c, receipt_ref(x->receipt), x->sent);
	conn_release(c, x);
}

void conn_mail(struct exchange *x)
{
	bool ready, waits, lasting;
	unsigned ms, nth;

	pthread_mutex_lock(&x->lock);
	x->posted = false;
	ready = x->ready;
	waits = x->waiting && !x->busy;
	ms = x->wait_ms;
	nth = x->n_waits;
	lasting = x->lasting;
	pthread_mutex_unlock(&x->lock);
	if (lasting && x->http2 && !x->conn->lasting && !conn_must_end(x->conn)) {
		x->conn->lasting = true;
		atomic_fetch_add(&x->loop->server->lasting, 1);
	}
	if (!x->conn) {
		drop(x);
	} else if (ready) {
		stop_timer(x);
		if (x->http2)
			http2_reply(x->http2);
		else
			conn_reply(x->conn);
	} else if (waits && x->timed_wait != nth) {
		x->timed_wait = nth;
		conn_timer(x, ms);
	}
}

void conn_dispatch(struct exchange *x)
{
	loop_count(x->loop, COUNT_REQUESTS, 1);
	x->asked_ns = uv_hrtime();
	exchange_claim(x, JOB_HANDLER);
	if (x->on_loop)
		exchange_run(x);
	else
		loop_queue(x->loop, x);
}

struct exchange *conn_new_exchange(struct conn *c)
{
	struct exchange *x = exchange_new(&c->loop->server->pool, &c->loop->box);

	x->loop = c->loop;
	x->conn = c;
	x->left = c->eof;
	x->req.peer = c->peer;
	x->req.tls = c->tls != NULL;
	if (c->tls)
		x->req.client_name = tls_client_name(c->tls, x->req.mem);
	c->loop->n_exchanges++;
	return x;
}

enum http_way conn_choose_way(struct exchange *x)
{
	const struct http_app *app = &x->loop->server->options.app;
	enum http_way way = app->way ? app->way(app->ctx, &x->req) : HTTP_USUAL;

	x->req.body_stream = way == HTTP_STREAM;
	x->on_loop = way == HTTP_ON_LOOP;
	x->at_once = way == HTTP_AT_ONCE;
	if (way == HTTP_AT_ONCE)
		x->lane = &x->pool->lanes[LANE_AT_ONCE];
	else if (way == HTTP_STREAM || way == HTTP_SLOW)
		x->lane = &x->pool->lanes[LANE_STREAM];
	else if (way == HTTP_RELAY)
		x->lane = &x->pool->lanes[LANE_RELAY];
	return way;
}

/* ---- requests ------------------------------------------------------------------------- */

enum protocol { PROTOCOL_HTTP1, PROTOCOL_HTTP2 };

/* The one place that tells what a connection speaks: by ALPN, or by how it begins. */
static enum protocol protocol_of(const struct conn *c, struct slice first)
{
	if (c->tls && slice_eq_str(tls_alpn(c->tls), "h2"))
		return PROTOCOL_HTTP2;
	/* What every HTTP/2 client sends first (RFC 9113 3.4), and no HTTP/1 method. */
	return first.len >= 4 && memcmp(first.ptr, "PRI ", 4) == 0 ? PROTOCOL_HTTP2
								   : PROTOCOL_HTTP1;
}

/* The request has its turn: its body may come.  False: the connection is closed. */
static bool admit(struct conn *c)
{
	conn_move(c, CONN_BODY);
	if (c->x->req.body_stream) {
		conn_dispatch(c->x);
	} else if (c->continue_due) {
		c->continue_due = false;
		conn_send(c, &SLICE_LIT("HTTP/1.1 100 Continue\r\n\r\n"), 1);
	}
	return c->state != CONN_CLOSED;
}

/* The head is complete.  False: it was refused, or put off. */
static bool begin(struct conn *c, bool body_came)
{
	const struct http_server_options *o = &c->loop->server->options;
	struct exchange *x = conn_new_exchange(c);
	uint64_t limit = o->max_body;
	enum http_way way = HTTP_USUAL;

	c->x = x;
	if (http1_take(&c->h1, &x->req))
		way = conn_choose_way(x);
	if (x->req.body_stream)
		limit = UINT64_MAX;
	if (c->h1.status != 0 || !http1_body_to(&c->h1, &x->in, limit)) {
		loop_count(c->loop, COUNT_PARSE_ERRORS, 1);
		conn_refuse(c, c->h1.status, c->h1.why);
		return false;
	}
	c->whole = false;
	c->continue_due = c->h1.expects_continue && !body_came;
	if (way == HTTP_AT_ONCE || way == HTTP_ON_LOOP || !loop_overloaded(c->loop))
		return admit(c);
	conn_move(c, CONN_PUT_OFF);
	return false;
}

static void hand_on(struct conn *c)
{
	conn_move(c, CONN_BUSY);
	conn_dispatch(c->x);
}

static void complete(struct conn *c)
{
	struct exchange *x = c->x;

	if (x->req.body_stream) {
		conn_move(c, CONN_BUSY);
		deadline_clear(&c->due);
		x->in_end = true;
		exchange_poke(x);
		return;
	}
	x->req.body = buf_slice(&x->in);
	c->whole = true;
	/* The queue may have grown while the body was on its way. */
	if (x->lane == &x->pool->lanes[LANE_USUAL] && !x->on_loop && loop_queue_is_full(c->loop))
		conn_move(c, CONN_PUT_OFF);
	else
		hand_on(c);
}

size_t conn_count_buffered(struct exchange *x, size_t bytes)
{
	const size_t more = bytes - x->buffered; /* wraps around if it is less */

	x->buffered = bytes;
	return atomic_fetch_add_explicit(&x->pool->buffered, more, memory_order_relaxed) + more;
}

bool conn_count_body(struct exchange *x)
{
	return x->req.body_stream || x->head_held + x->in.len == x->buffered ||
	       conn_count_buffered(x, x->head_held + x->in.len) <=
		       x->loop->server->options.max_buffered;
}

/* Reads requests until one is complete or the bytes are used up. */
static void parse(struct conn *c, struct slice *in)
{
	for (;;) {
		enum http1_event event;
		size_t had;

		switch (c->state) {
		case CONN_NEW:
		case CONN_IDLE:
			if (in->len == 0)
				return;
			if (c->state == CONN_NEW && protocol_of(c, *in) == PROTOCOL_HTTP2) {
				http2_start(c);
				continue;
			}
			conn_move(c, CONN_HEAD);
			break;
		case CONN_HTTP2:
			http2_input(c->http2, *in);
			in->len = 0;
			return;
		case CONN_HEAD:
		case CONN_BODY:
			break;
		case CONN_PUT_OFF:
		case CONN_BUSY:
		case CONN_LINGER:
		case CONN_CLOSED:
			return;
		}
		had = in->len;
		event = http1_feed(&c->h1, in);
		c->body_came |= in->len < had;
		if (c->state == CONN_BODY && event != HTTP1_ERROR && !conn_count_body(c->x)) {
			loop_count(c->loop, COUNT_REFUSED, 1);
			conn_refuse(c, 503,
				    "too many request bodies are being received; retry later");
			return;
		}
		switch (event) {
		case HTTP1_MORE:
			if (c->state == CONN_BODY && c->x->req.body_stream)
				exchange_poke(c->x);
			return;
		case HTTP1_HEAD:
			if (!begin(c, in->len > 0))
				return;
			break;
		case HTTP1_END:
			complete(c);
			return;
		case HTTP1_ERROR:
			loop_count(c->loop, COUNT_PARSE_ERRORS, 1);
			conn_refuse(c, c->h1.status, c->h1.why);
			return;
		}
	}
}

static void input(struct conn *c, struct slice in)
{
	if (c->tail.len == 0)
		parse(c, &in);
	if (in.len == 0 || c->state == CONN_LINGER || c->state == CONN_CLOSED)
		return;
	/* What has been parsed goes, or a client that never pauses makes it all stay. */
	buf_drop(&c->tail, c->tail_at);
	c->tail_at = 0;
	buf_add_slice(&c->tail, in);
}

/* What came and was not parsed. */
static void parse_tail(struct conn *c)
{
	struct slice in = { 0 };

	if (c->tail.len > 0)
		in = SLICE_OF(c->tail.ptr + c->tail_at, c->tail.len - c->tail_at);
	parse(c, &in);
	c->tail_at = c->tail.len - in.len;
	if (in.len == 0 || c->state == CONN_LINGER || c->state == CONN_CLOSED) {
		buf_free(&c->tail);
		c->tail_at = 0;
	}
}

void conn_next(struct conn *c)
{
	if (c->state == CONN_IDLE && c->tail.len > 0 && conn_unsent(c) < HIGH_WATER)
		parse_tail(c);
	if (c->eof && c->tail.len == 0 && c->state == CONN_IDLE)
		conn_finish(c);
	else if (c->eof && (c->state == CONN_HEAD || c->state == CONN_BODY))
		conn_refuse(c, 400, "the request is incomplete");
	conn_update_reading(c);
}

/* ---- reading -------------------------------------------------------------------------- */

/* The client will send no more. */
static void on_eof(struct conn *c)
{
	c->eof = true;
	switch (c->state) {
	case CONN_NEW:
	case CONN_HTTP2:
		conn_close(c);
		return;
	case CONN_LINGER:
		if (!c->closing && !conn_awaits_socket(c)) /* else its answer still has to leave */
			conn_close(c);
		return;
	case CONN_IDLE:
	case CONN_HEAD:
		conn_next(c);
		return;
	case CONN_BODY:
		conn_refuse(c, 400, "the request is incomplete");
		return;
	case CONN_BUSY:
		exchange_left(c->x);
		exchange_poke(c->x);
		return;
	case CONN_PUT_OFF: /* its turn comes */
	case CONN_CLOSED:
		return;
	}
}

static void decrypt(struct conn *c, struct slice in)
{
	struct loop *loop = c->loop;
	enum tls_result result;

	loop->plain.len = loop->cipher.len = 0;
	result = tls_read(c->tls, in, &loop->plain, &loop->cipher);
	if (loop->cipher.len > 0) {
		struct slice cipher = buf_slice(&loop->cipher);

		conn_send_raw(c, &cipher, 1);
	}
	if (c->state != CONN_CLOSED && c->state != CONN_LINGER && loop->plain.len > 0)
		input(c, buf_slice(&loop->plain));
	if (result == TLS_BAD && c->state != CONN_CLOSED) {
		loop_count(loop, COUNT_TLS_ERRORS, 1);
		conn_close(c);
	} else if (result == TLS_EOF && c->state != CONN_CLOSED) {
		on_eof(c);
	}
}

static void on_alloc(uv_handle_t *handle, size_t suggested UNUSED, uv_buf_t *buf)
{
	struct conn *c = handle->data;
	/* Too much work is waiting: what is put off stays in the socket. */
	bool glance = c->state < CONN_BODY && loop_overloaded(c->loop);

	*buf = uv_buf_init((char *)c->loop->read_buf, glance ? GLANCE_BYTES : READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
	struct conn *c = stream->data;
	struct slice in = { (const uint8_t *)buf->base, n > 0 ? (size_t)n : 0 };

	if (n == 0)
		return;
	if (n == UV_EOF) {
		on_eof(c);
	} else if (n < 0) {
		conn_close(c);
	} else {
		loop_count(c->loop, COUNT_BYTES_IN, in.len);
		if (c->tls)
			decrypt(c, in);
		else if (c->state != CONN_LINGER)
			input(c, in);
	}
	conn_update_reading(c);
}

static bool wants_to_read(struct conn *c)
{
	if (c->eof)
		return false;
	switch (c->state) {
	case CONN_IDLE:
		/* Who does not take his replies asks for no more of them. */
		return c->tail.len == 0 && conn_unsent(c) < HIGH_WATER;
	case CONN_NEW:
	case CONN_HEAD:
		return c->tail.len == 0;
	case CONN_BODY:
		return !c->x->req.body_stream || c->x->in.len < BODY_AHEAD;
	case CONN_BUSY:
		/* Only to notice that the client leaves. */
		return c->tail.len - c->tail_at < c->loop->server->options.max_pipelined;
	case CONN_HTTP2:
	case CONN_LINGER:
		return true;
	case CONN_PUT_OFF:
	case CONN_CLOSED:
		return false;
	}
	return false;
}

void conn_update_reading(struct conn *c)
{
	bool wanted = wants_to_read(c);

	if (c->state == CONN_CLOSED)
		return;
	/* The time a body takes counts only while we let it come. */
	if (c->state == CONN_BODY && c->x->req.body_stream && !wanted)
		deadline_clear(&c->due);
	else if (c->state == CONN_BODY && c->x->req.body_stream && wanted && !c->reading)
		conn_move(c, CONN_BODY);
	if (wanted && !c->reading)
		uv_read_start((uv_stream_t *)&c->tcp, on_alloc, on_read);
	else if (!wanted && c->reading)
		uv_read_stop((uv_stream_t *)&c->tcp);
	c->reading = wanted;
}

void conn_take_up(struct conn *c)
{
	c->x->left = c->eof;
	if (c->whole)
		hand_on(c);
	else if (admit(c))
		parse_tail(c);
	conn_next(c);
}

/* ---- from outside --------------------------------------------------------------------- */

void conn_timed_out(struct conn *c)
{
	/* Who makes the lines may be slow, and costs no more than a connection. */
	if (c->state == CONN_BODY && c->x->req.body_stream && c->body_came) {
		conn_move(c, CONN_BODY);
		return;
	}
	switch (c->state) {
	case CONN_PUT_OFF:
		loop_count(c->loop, COUNT_LATE, 1);
		conn_refuse(c, 503, "the server is overloaded");
		return;
	case CONN_HEAD:
	case CONN_BODY:
		loop_count(c->loop, COUNT_TIMEOUTS, 1);
		if (!c->x || c->x->asked_ns == 0)
			loop_count(c->loop, COUNT_LATE, 1);
		conn_refuse(c, 408, "the request took too long to arrive");
		return;
	case CONN_BUSY:
		if (!c->x->req.body_stream && exchange_cancel(c->x)) {
			loop_count(c->loop, COUNT_LATE, 1);
			conn_refuse(c, 503, "the server is overloaded");
		}
		return;
	case CONN_LINGER:
		if (c->closing || conn_awaits_socket(c)) /* write_due looks after it */
			conn_move(c, CONN_LINGER);
		else
			conn_close(c);
		return;
	case CONN_HTTP2:
		http2_drain(c->http2);
		return;
	case CONN_NEW:
	case CONN_IDLE:
		if (conn_unsent(c) > 0) {
			conn_move(c, c->state);
			return;
		}
		loop_count(c->loop, COUNT_TIMEOUTS, 1);
		conn_finish(c);
		return;
	case CONN_CLOSED:
		return;
	}
}

static bool awaits_first_request(const struct conn *c)
{
	return (c->state == CONN_NEW || (c->state == CONN_HTTP2 && !http2_was_used(c->http2))) &&
	       uv_now(&c->loop->uv) - c->opened_ms < JUST_OPENED_MS;
}

void conn_drain(struct conn *c)
{
	if (!conn_must_end(c))
		return;
	if (c->loop->stop == STOP_CLIENTS && awaits_first_request(c))
		conn_move(c, c->state);
	else if ((c->state == CONN_IDLE || c->state == CONN_NEW) && c->tail.len == 0)
		conn_finish(c);
	else if (c->state == CONN_HTTP2)
		http2_drain(c->http2);
	else if (c->x)
		exchange_time_up(c->x);
}

void conn_open(struct loop *loop, int fd, const struct http_peer *peer, bool counted)
{
	struct conn *c = xcalloc(1, sizeof(*c));

	c->loop = loop;
	c->peer = *peer;
	c->counted = counted;
	c->opened_ms = uv_now(&loop->uv);
	uv_tcp_init(&loop->uv, &c->tcp);
	c->tcp.data = c;
	http1_init(&c->h1, loop->server->options.max_head);
	pthread_mutex_lock(&loop->server->lock);
	if (loop->server->tls)
		c->tls = tls_new(loop->server->tls);
	pthread_mutex_unlock(&loop->server->lock);
	c->next = loop->conns;
	if (c->next)
		c->next->prev = c;
	loop->conns = c;
	loop->n_conns++;
	conn_move(c, CONN_NEW);
	if (uv_tcp_open(&c->tcp, fd) != 0) {
		close(fd);
		conn_close(c);
		return;
	}
	uv_tcp_nodelay(&c->tcp, 1);
	conn_update_reading(c);
}
