#include "cql/conn.h"

#include <assert.h>

#include "base/alloc.h"
#include "cql/compress.h"

#define READ_BYTES  (64 * 1024)         /* at least, for each read */
#define READ_AHEAD  (4 * 1024 * 1024)   /* at most, of what a frame says is still to come */
#define IDLE_MS     30000               /* of silence, until a server is asked whether it lives */
#define GIVEUPS_MAX 1024                /* answers that are owed to nobody for GIVEUP_MS */
#define GIVEUP_MS   1000                /* that one may be late: then it is lost */
#define KEPT_BYTES  (1024 * 1024)       /* of an empty buffer */
#define BODY_MAX    (256 * 1024 * 1024) /* as the protocol has it */

static void on_closed(uv_handle_t *handle)
{
	struct cql_conn *conn = handle->data;

	buf_free(&conn->in);
	buf_free(&conn->out);
	buf_free(&conn->rest);
	buf_free(&conn->raw);
	buf_free(&conn->cluster);
	buf_free(&conn->cipher_in);
	buf_free(&conn->cipher_out);
	tls_free(conn->tls);
	cql_streams_free(&conn->streams);
	xfree(conn);
}

static void make_dirty(struct cql_conn *conn)
{
	if (conn->is_dirty || conn->state == CQL_CONN_ENDED)
		return;
	conn->is_dirty = true;
	conn->next_dirty = *conn->dirty;
	*conn->dirty = conn;
}

static void make_clean(struct cql_conn *conn)
{
	struct cql_conn **at = conn->dirty;

	if (!conn->is_dirty)
		return;
	while (*at != conn)
		at = &(*at)->next_dirty;
	*at = conn->next_dirty;
	conn->is_dirty = false;
}

void cql_conn_end(struct cql_conn *conn, const struct err *why)
{
	if (conn->state == CQL_CONN_ENDED)
		return;
	conn->state = CQL_CONN_ENDED;
	make_clean(conn);
	conn->ops->ended(conn, why);
	uv_close((uv_handle_t *)&conn->tcp, on_closed);
}

static void end(struct cql_conn *conn, enum err_code code, const char *why)
{
	struct err err = { 0 };

	err_set(&err, code, "%s", why);
	cql_conn_end(conn, &err);
}

/* ---- writing ----------------------------------------------------------------------------- */

static void note_written(struct cql_conn *conn, size_t n)
{
	if (!conn->tls)
		conn->written += n;
}

static void on_written(uv_write_t *req, int status)
{
	struct cql_conn *conn = req->data;

	if (conn->state == CQL_CONN_ENDED)
		return;
	if (status < 0) {
		end(conn, ERR_UNAVAILABLE, uv_strerror(status));
		return;
	}
	conn->rest.len = 0;
	make_dirty(conn);
}

/* What is to be sent next, of `out` or of what TLS has made of it. */
static struct buf *to_write(struct cql_conn *conn)
{
	if (!conn->tls)
		return &conn->out;
	if (conn->out.len > 0 && tls_established(conn->tls)) {
		if (!tls_write(conn->tls, buf_slice(&conn->out), &conn->cipher_out))
			return NULL;
		conn->written += conn->out.len; /* or may have been, as far as one can tell */
		conn->out.len = 0;
	}
	return &conn->cipher_out;
}

/* The rest of `from` waits until the socket takes it. */
static void write_rest(struct cql_conn *conn, struct buf *from)
{
	struct buf rest = conn->rest;
	uv_buf_t buf;
	int n;

	conn->rest = *from;
	*from = rest;
	note_written(conn, conn->rest.len); /* it leaves piece by piece */
	buf = uv_buf_init((char *)conn->rest.ptr, (unsigned)conn->rest.len);
	n = uv_write(&conn->writing, (uv_stream_t *)&conn->tcp, &buf, 1, on_written);
	if (n < 0)
		end(conn, ERR_UNAVAILABLE, uv_strerror(n));
}

static void flush(struct cql_conn *conn)
{
	uv_stream_t *stream = (uv_stream_t *)&conn->tcp;
	struct buf *from;
	uv_buf_t buf;
	int n;

	/* What is left of the last write goes first, and on_written() comes back for the rest. */
	if (conn->state == CQL_CONN_ENDED || conn->rest.len > 0 || !uv_is_writable(stream))
		return;
	from = to_write(conn);
	if (!from) {
		end(conn, ERR_UNAVAILABLE, "the TLS session was closed");
		return;
	}
	if (from->len == 0)
		return;
	buf = uv_buf_init((char *)from->ptr, (unsigned)from->len);
	n = uv_try_write(stream, &buf, 1);
	if (n < 0 && n != UV_EAGAIN) {
		end(conn, ERR_UNAVAILABLE, uv_strerror(n));
		return;
	}
	if (n > 0) {
		note_written(conn, (size_t)n);
		buf_drop(from, (size_t)n);
	}
	if (from->len > 0)
		write_rest(conn, from);
}

void cql_conn_flush(struct cql_conn **dirty)
{
	while (*dirty) {
		struct cql_conn *conn = *dirty;

		*dirty = conn->next_dirty;
		conn->is_dirty = false;
		flush(conn);
	}
}

/* Those that were given up since the last look may still be answered. */
static bool has_lost_many(struct cql_conn *conn, uint64_t now)
{
	const struct cql_streams *s = &conn->streams;
	unsigned recent = s->gave_up - conn->gave_up;

	if (now - conn->looked_ms < GIVEUP_MS)
		return false;
	conn->looked_ms = now;
	conn->gave_up = s->gave_up;
	return s->n_given_up > GIVEUPS_MAX + recent;
}

static void ask_whether_it_lives(struct cql_conn *conn, uint64_t now)
{
	size_t start = conn->out.len;
	int stream = cql_streams_take(&conn->streams, conn);

	if (stream < 0)
		return;
	conn->asked_ms = now;
	conn->asked_stream = stream;
	cql_request_options(&conn->out);
	cql_conn_sent(conn, start, stream);
}

bool cql_conn_is_silent(const struct cql_conn *conn, uint64_t ms)
{
	return cql_streams_busy(&conn->streams) + conn->streams.n_given_up > 0 &&
	       uv_now(conn->tcp.loop) - conn->heard_ms >= ms;
}

void cql_conn_tick(struct cql_conn *conn, uint64_t patience_ms)
{
	uint64_t now = uv_now(conn->tcp.loop), silent = now - conn->heard_ms;
	bool owes = cql_streams_busy(&conn->streams) + conn->streams.n_given_up > 0;

	if (conn->state != CQL_CONN_OPEN)
		return;
	/* Other answers tell as much, and a server may have dropped this question. */
	if (conn->asked_ms > 0 && conn->heard_ms > conn->asked_ms) {
		cql_streams_give_up(&conn->streams, conn->asked_stream);
		conn->asked_ms = 0;
	}
	if (has_lost_many(conn, now) || (conn->asked_ms > 0 && now - conn->asked_ms > patience_ms))
		end(conn, ERR_UNAVAILABLE, "the server stopped responding");
	else if (conn->asked_ms == 0 && silent >= (owes ? patience_ms / 2 : IDLE_MS))
		ask_whether_it_lives(conn, now);
}

uint64_t cql_conn_sent(struct cql_conn *conn, size_t start, int stream)
{
	uint64_t position = conn->queued;

	if (conn->handshake.features.lz4)
		cql_compress_frame(&conn->out, start);
	cql_frame_set_stream(conn->out.ptr + start, (int16_t)stream);
	conn->queued += conn->out.len - start;
	if (cql_streams_busy(&conn->streams) + conn->streams.n_given_up == 1)
		conn->heard_ms = uv_now(conn->tcp.loop);
	make_dirty(conn);
	return position;
}

/* ---- reading ----------------------------------------------------------------------------- */

static void shake_hands(struct cql_conn *conn, const struct cql_frame *frame)
{
	size_t before = conn->out.len;
	struct err err = { 0 };

	if (!cql_handshake_feed(&conn->handshake, frame, &conn->out, &err)) {
		cql_conn_end(conn, &err);
		return;
	}
	conn->queued += conn->out.len - before;
	make_dirty(conn);
	if (conn->handshake.state == CQL_OPEN) {
		buf_add_slice(&conn->cluster, conn->handshake.cluster);
		conn->state = CQL_CONN_OPEN;
		conn->ops->opened(conn);
	}
}

static void unasked(struct cql_conn *conn, const struct cql_frame *frame)
{
	struct err err = { 0 };
	struct cql_error said;

	if (frame->opcode == CQL_ERROR && cql_read_error(frame->body, &said))
		err_set(&err, ERR_UNAVAILABLE, "the server aborted the connection: %.*s",
			SLICE_FMT(said.message));
	else
		err_set(&err, ERR_CORRUPT, "the server sent a reply to an unknown request");
	cql_conn_end(conn, &err);
}

static void answered(struct cql_conn *conn, struct cql_frame *frame)
{
	void *call;

	switch (cql_streams_answer(&conn->streams, frame->stream, &call)) {
	case CQL_STREAM_CALL:
		if (call == conn)
			conn->asked_ms = 0; /* it lives */
		else
			conn->ops->answered(conn, call, frame);
		break;
	case CQL_STREAM_LATE:
		break;
	case CQL_STREAM_WRONG:
		unasked(conn, frame);
		break;
	}
}

/* False: the connection has ended. */
static bool decompress(struct cql_conn *conn, struct cql_frame *frame)
{
	if (!conn->handshake.features.lz4)
		end(conn, ERR_CORRUPT,
		    "the server sent a compressed frame, but compression was not negotiated");
	else if (!cql_decompress(frame->body, BODY_MAX, &conn->raw))
		end(conn, ERR_CORRUPT,
		    "the server sent a compressed frame that cannot be decompressed");
	frame->body = buf_slice(&conn->raw);
	frame->flags &= (uint8_t)~CQL_FLAG_COMPRESSED;
	return conn->state != CQL_CONN_ENDED;
}

static void take_frame(struct cql_conn *conn, struct cql_frame *frame)
{
	if (frame->flags & CQL_FLAG_COMPRESSED && !decompress(conn, frame))
		return;
	if (!cql_frame_skip_notes(frame)) {
		end(conn, ERR_CORRUPT,
		    "the server sent a malformed warning, trace id or custom payload");
		return;
	}
	if (frame->stream == CQL_EVENT_STREAM)
		conn->ops->event(conn, frame->body);
	else if (conn->state == CQL_CONN_OPENING)
		shake_hands(conn, frame);
	else
		answered(conn, frame);
}

static void on_buffer(uv_handle_t *handle, size_t suggested UNUSED, uv_buf_t *out)
{
	struct cql_conn *conn = handle->data;
	struct buf *in = conn->tls ? &conn->cipher_in : &conn->in;
	size_t n = conn->missing < READ_AHEAD ? conn->missing : READ_AHEAD;

	out->base = (char *)buf_reserve(in, n > READ_BYTES ? n : READ_BYTES);
	out->len = in->cap - in->len;
}

/* Takes all frames that are there. */
static void read_frames(struct cql_conn *conn)
{
	enum cql_framing framing = CQL_FRAME_DONE;
	struct slice in = buf_slice(&conn->in);
	struct cql_frame frame;

	conn->missing = 0;
	while (conn->state != CQL_CONN_ENDED && framing == CQL_FRAME_DONE) {
		framing = cql_frame_take(&in, BODY_MAX, &frame, &conn->missing);
		if (framing == CQL_FRAME_DONE)
			take_frame(conn, &frame);
	}
	if (framing == CQL_FRAME_BAD)
		end(conn, ERR_INVALID,
		    "the server does not speak the CQL protocol; check the port");
	buf_drop(&conn->in, conn->in.len - in.len);
	if (conn->in.len == 0 && conn->in.cap > KEPT_BYTES)
		buf_free(&conn->in);
	if (conn->raw.cap > KEPT_BYTES)
		buf_free(&conn->raw);
}

static void decrypt(struct cql_conn *conn)
{
	enum tls_result result =
		tls_read(conn->tls, buf_slice(&conn->cipher_in), &conn->in, &conn->cipher_out);
	const char *why = tls_distrust(conn->tls);
	struct err err = { 0 };

	conn->cipher_in.len = 0;
	make_dirty(conn); /* there may be something to say, and now it can be */
	if (result == TLS_OK)
		return;
	read_frames(conn); /* what came before the end */
	if (why)
		err_set(&err, ERR_DENIED, "the server's certificate: %s", why);
	else if (tls_refusal(conn->tls))
		err_set(&err, ERR_DENIED, "the server rejected the TLS handshake: %s",
			tls_refusal(conn->tls));
	else
		err_set(&err, ERR_UNAVAILABLE,
			"the server closed the TLS session or does not support TLS");
	flush(conn); /* the note that says why */
	cql_conn_end(conn, &err);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf UNUSED)
{
	struct cql_conn *conn = stream->data;

	if (n < 0) {
		end(conn, ERR_UNAVAILABLE,
		    n == UV_EOF ? "the server closed the connection" : uv_strerror((int)n));
		return;
	}
	conn->heard_ms = uv_now(stream->loop);
	conn->heard_us = uv_hrtime() / 1000;
	if (conn->tls) {
		conn->cipher_in.len += (size_t)n;
		decrypt(conn);
	} else {
		conn->in.len += (size_t)n;
	}
	if (conn->state != CQL_CONN_ENDED)
		read_frames(conn);
}

/* ---- connecting -------------------------------------------------------------------------- */

static void on_connected(uv_connect_t *req, int status)
{
	struct cql_conn *conn = req->data;

	if (conn->state == CQL_CONN_ENDED)
		return;
	if (status == 0)
		status = uv_read_start((uv_stream_t *)&conn->tcp, on_buffer, on_read);
	if (status < 0) {
		conn->source_taken = status == UV_EADDRINUSE || status == UV_EADDRNOTAVAIL;
		end(conn, ERR_UNAVAILABLE, uv_strerror(status));
		return;
	}
	uv_tcp_nodelay(&conn->tcp, 1);
	if (conn->tls)
		decrypt(conn); /* of nothing: what a client says first */
	make_dirty(conn);
}

static int bind_to(uv_tcp_t *tcp, int family, uint16_t port)
{
	struct sockaddr_storage any = { .ss_family = (sa_family_t)family };

	if (family == AF_INET6)
		((struct sockaddr_in6 *)&any)->sin6_port = htons(port);
	else
		((struct sockaddr_in *)&any)->sin_port = htons(port);
	return uv_tcp_bind(tcp, (const struct sockaddr *)&any, 0);
}

struct cql_conn *cql_conn_new(const struct cql_conn_start *start, struct err *err)
{
	struct cql_conn *conn = xcalloc(1, sizeof(*conn));
	int e = uv_tcp_init(start->loop, &conn->tcp);

	assert(e == 0);
	conn->ops = start->ops;
	conn->owner = start->owner;
	conn->dirty = start->dirty;
	conn->tls = start->tls;
	if (conn->tls)
		tls_resume(conn->tls, start->host, time(NULL));
	conn->tcp.data = conn->connecting.data = conn->writing.data = conn;
	conn->heard_ms = uv_now(start->loop);
	if (start->source_port)
		e = bind_to(&conn->tcp, start->address->sa_family, start->source_port);
	if (e == 0)
		e = uv_tcp_connect(&conn->connecting, &conn->tcp, start->address, on_connected);
	if (e < 0) {
		err_set(err, ERR_UNAVAILABLE, "%s", uv_strerror(e));
		conn->state = CQL_CONN_ENDED;
		uv_close((uv_handle_t *)&conn->tcp, on_closed);
		return NULL;
	}
	cql_handshake_begin(&conn->handshake, start->options, &conn->out);
	conn->queued = conn->out.len;
	return conn;
}
