/*
 * conn.h -- one connection of HTTP/1.1; private to net/, on its loop's thread.
 *
 *	NEW -> HEAD [-> PUT_OFF] -> BODY -> BUSY -> IDLE -> HEAD ...
 *	NEW -> HTTP2 (http2.h takes over)
 *	any of them -> LINGER (answered for the last time, waits for the client's end) -> CLOSED
 */
#pragma once

#include <uv.h>

#include "net/http1.h"
#include "net/loop.h"

enum conn_state {
	CONN_NEW,     /* no byte of a request yet, perhaps a TLS handshake */
	CONN_IDLE,    /* between requests */
	CONN_HEAD,    /* a request has begun */
	CONN_PUT_OFF, /* its head came, or all of it, but too many wait for workers: nothing more
			 is read */
	CONN_BODY,    /* its body arrives; if it is streamed the handler runs already */
	CONN_BUSY,    /* it is complete; the answer is awaited or written */
	CONN_HTTP2,
	CONN_LINGER, /* nothing will be answered any more */
	CONN_CLOSED,
};

struct conn {
	uv_tcp_t tcp;
	struct loop *loop;
	struct conn *prev, *next;
	enum conn_state state;
	struct deadline due, write_due;
	size_t held;         /* bytes of memory in which replies wait for the client */
	uint64_t given;      /* bytes for the client, so far */
	uint64_t taken_then; /* how many of them it had when write_due was set */
	bool body_came;      /* anything of a body since `due` was set for it */
	struct receipts receipts;
	struct exchange *x;
	struct tls *tls; /* NULL: plain */
	struct buf tail; /* received, not yet parsed: from tail_at on */
	size_t tail_at;
	struct http_peer peer;
	uint64_t opened_ms; /* loop time */
	bool lasting;       /* see http_response_keep_connection() */
	bool eof, reading, counted;
	bool continue_due; /* the client waits for 100 Continue */
	bool whole;        /* of the request: its body has come */
	bool chunked, close_after;
	bool closing;       /* conn_finish(): the end is not on its way yet */
	bool ends_by_close; /* nothing else ends the reply, so a close that is no end resets */
	struct http1 h1;
	struct http2 *http2; /* NULL: HTTP/1 */
};

/* Owns `fd` from now on.  `counted`: it is in the table of peers. */
void conn_open(struct loop *loop, int fd, const struct http_peer *peer, bool counted);

/* At once, whatever is in work. */
void conn_close(struct conn *c);

/* Closes so that the client notices that it has not got all. */
void conn_cut(struct conn *c);

/* Closes if nothing is in work; else after the answer.  A connection that was just opened may still
 * send its first request, which a proxy could not repeat elsewhere. */
void conn_drain(struct conn *c);

/* Whether the server stops, and this connection must end. */
bool conn_must_end(const struct conn *c);

/* A worker or a token has news of this exchange. */
void conn_mail(struct exchange *x);

/* The deadline of its state, or of its writing, has passed. */
void conn_timed_out(struct conn *c);
void conn_write_timed_out(struct conn *c);

/* Goes on with a request that was put off. */
void conn_take_up(struct conn *c);

/* ---- conn_write.c --------------------------------------------------------------------- */

void conn_send(struct conn *c, const struct slice *parts, unsigned n);
void conn_send_raw(struct conn *c, const struct slice *parts, unsigned n);

/* Bytes that wait for the client. */
size_t conn_unsent(const struct conn *c);

/* Whether an ended connection must stay open, because its socket still sends a body that has a receipt.  The deadline
 * for writing then applies. */
bool conn_awaits_socket(struct conn *c);

/* The exchange is ready, or has more: writes what can be written. */
void conn_reply(struct conn *c);

/* Report to the application that the reply to `x` begins, and that `x` leaves the connection. */
void conn_tell_answered(struct conn *c, struct exchange *x, unsigned status);
void conn_tell_ended(struct conn *c, struct exchange *x);

/* What a callback of the exchange made since the last look. */
struct news {
	struct buf out;
	bool busy, end, failed, idle;
};
struct news conn_take_news(struct exchange *x);

/* Changes the count of reply bytes that the connection keeps in memory. */
void conn_count_held(struct conn *c, ssize_t bytes);

/* Answers by itself, then closes. */
void conn_refuse(struct conn *c, unsigned status, const char *why);

/* Appends head and body of an answer of the server's own. */
void conn_refusal(struct loop *loop, unsigned status, const char *why, struct slice path,
		  bool head_only, struct buf *out);

/* Sends what is left and the end of it, then waits for the client's end. */
void conn_finish(struct conn *c);

/* ---- conn.c, for conn_write.c ---------------------------------------------------------- */

void conn_move(struct conn *c, enum conn_state to);
void conn_detach(struct conn *c);
void conn_next(struct conn *c);
void conn_update_reading(struct conn *c);
void conn_timer(struct exchange *x, unsigned ms);

/* ---- conn.c, for both protocol versions ------------------------------------------------ */

struct exchange *conn_new_exchange(struct conn *c);
/* Asks the application how the request is to be handled. */
enum http_way conn_choose_way(struct exchange *x);
/* Counts what came of a whole body; false: all bodies together are too much. */
bool conn_count_body(struct exchange *x);
/* Sets what the exchange counts against max_buffered, and returns the server's total. */
size_t conn_count_buffered(struct exchange *x, size_t bytes);
/* Hands the request to its handler. */
void conn_dispatch(struct exchange *x);
/* Ends the connection's share in the exchange. */
void conn_release(struct conn *c, struct exchange *x);
