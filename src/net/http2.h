/*
 * http2.h -- the HTTP/2 side of a connection (RFC 9113); private to net/, on the loop's thread.
 *
 * nghttp2 does the framing.  Each stream has one exchange until its whole reply is buffered.
 * Nothing is written from inside an nghttp2 callback: callers submit frames, and http2_flush()
 * sends them.  Streams and the session are freed only with the connection's memory, so a failed
 * write never frees what a caller still uses.
 */
#pragma once

#include <nghttp2/nghttp2.h>
#include <sys/queue.h>

#include "net/conn.h"

#define HTTP2_MAX_STREAMS 256 /* concurrent, per connection */

enum stream_phase { /* selects the timeout that applies */
		    STREAM_RECEIVING,
		    STREAM_QUEUED,
		    STREAM_ANSWERING,
};

struct http2_stream {
	LIST_ENTRY(http2_stream) link;
	struct http2 *session;
	int32_t id;
	struct exchange *x; /* NULL once the whole reply is in `out` */

	struct http_header *headers; /* in the arena of the request */
	size_t n_headers, cap_headers, head_bytes;
	struct slice method, target;
	bool no_room; /* the head was dropped, because max_buffered is used up */
	size_t max_body;
	size_t unconsumed; /* bytes of a streamed body that still occupy the stream's window */

	struct buf out; /* reply bytes from out_at on wait for the client's window */
	size_t out_at;
	uint64_t framed;              /* reply bytes that have left `out` for the connection */
	struct http_receipt *receipt; /* of its exchange, once that has ended; may be NULL */
	struct buf trailers;
	bool out_ends;

	enum stream_phase phase;
	uint64_t phase_due_ms, write_due_ms, deadline_ms; /* loop time; 0: none */
};

struct http2 {
	struct conn *conn;
	nghttp2_session *ng;
	LIST_HEAD(, http2_stream) streams;
	uv_timer_t *timer; /* for the earliest timeout of any stream */
	uint64_t timer_due_ms;
	uint64_t resets_forgotten_ms; /* loop time; of those sent for the client's errors */
};

/* ---- http2.c ---- */

/* Switches a new connection to HTTP/2. */
void http2_start(struct conn *c);

/* Consumes received plaintext. */
void http2_input(struct http2 *h, struct slice in);

/* Sends GOAWAY and ends waits.  The connection closes after its last stream. */
void http2_drain(struct http2 *h);

/* Whether a request has begun on the connection. */
bool http2_was_used(const struct http2 *h);

/* The connection is closing: detaches every exchange. */
void http2_detach_all(struct http2 *h);
void http2_free(struct http2 *h); /* NULL is fine */

/* Sets one of the stream's timeouts to `ms` from now. */
void http2_set_timeout(struct http2_stream *s, uint64_t *due_ms, unsigned ms);

/* Separates the exchange from its stream and reports its end to the application. */
void http2_detach(struct http2_stream *s);

/* ---- http2_write.c ---- */

/* Sends pending frames while the socket has room. */
void http2_flush(struct http2 *h);

/* The exchange has its reply, or another piece of it. */
void http2_reply(struct http2_stream *s);

/* Answers without the handler, or resets the stream if the reply has begun.  Does not flush. */
void http2_refuse(struct http2_stream *s, unsigned status, const char *why);

/* Resets the stream and discards its unsent reply.  Does not flush. */
void http2_reset(struct http2_stream *s, uint32_t code);

/* Frees the unsent reply. */
void http2_discard(struct http2_stream *s);

/* Resets the stream with the largest unsent reply.  False if at most one stream has any. */
bool http2_shed(struct http2 *h);
