/*
 * conn.h -- one connection to one node: socket, handshake, frames and streams; private to cql/.
 *
 * Everything here runs on the loop's thread.  What is to be sent is appended to `out` and leaves in
 * one piece when the loop has nothing else to do, so that many calls cost one system call.
 */
#pragma once

#include <uv.h>

#include "cql/handshake.h"
#include "cql/streams.h"
#include "net/deadline.h"
#include "net/tls.h"

struct cql_conn;

struct cql_conn_ops {
	/* It can be used now. */
	void (*opened)(struct cql_conn *conn);
	/* The answer to `call`, its notes taken off, which is valid until this returns. */
	void (*answered)(struct cql_conn *conn, void *call, struct cql_frame *frame);
	/* An event, if the handshake asked for them. */
	void (*event)(struct cql_conn *conn, struct slice body);
	/* It has ended and sends nothing any more.  Called once, and last. */
	void (*ended)(struct cql_conn *conn, const struct err *why);
};

enum cql_conn_state { CQL_CONN_OPENING, CQL_CONN_OPEN, CQL_CONN_ENDED };

struct cql_conn {
	const struct cql_conn_ops *ops;
	void *owner;
	enum cql_conn_state state;
	struct cql_handshake handshake;
	struct buf cluster; /* the name of the server's */
	struct cql_streams streams;
	uint64_t queued, written; /* bytes that were appended and that have left since it began */
	uint64_t heard_ms;  /* since when it owes an answer, or when bytes came last, by uv_now() */
	uint64_t heard_us;  /* when bytes came last, by uv_hrtime() */
	uint64_t asked_ms;  /* when it was asked whether it lives; 0: something came since */
	int asked_stream;   /* on which */
	uint64_t looked_ms; /* when it was looked for answers that are lost */
	unsigned gave_up;   /* streams.gave_up then */
	struct deadline deadline; /* the owner's, as is the shard that it wants to reach */
	int32_t shard;
	bool gets_events;  /* the owner has asked for them, at any time */
	bool source_taken; /* it has ended because somebody else has its source port */

	uv_tcp_t tcp;
	uv_connect_t connecting;
	uv_write_t writing;
	struct buf in, out, rest; /* received; to be written; what the last write left over */
	struct buf raw;           /* the body that is being taken, if it was compressed */
	struct tls *tls;          /* NULL: none */
	struct buf cipher_in, cipher_out;
	struct cql_conn *next_dirty, **dirty;
	bool is_dirty;
	size_t missing;
};

struct cql_conn_start {
	uv_loop_t *loop;
	const struct sockaddr *address;
	const char *host;                            /* the same without a port: a node has two */
	uint16_t source_port;                        /* 0: any */
	struct tls *tls;                             /* the connection's from then on; NULL: none */
	const struct cql_handshake_options *options; /* outlive it, as do the next two */
	const struct cql_conn_ops *ops;
	struct cql_conn **dirty; /* the head of the list of those that have something to write */
	void *owner;
};

/* Begins to connect.  NULL: the address is of no use here, and no function of `ops` is called. */
struct cql_conn *cql_conn_new(const struct cql_conn_start *start, struct err *err) MUST_CHECK;

/* Whether it has owed an answer, and got nothing at all, for `ms`. */
bool cql_conn_is_silent(const struct cql_conn *conn, uint64_t ms);

/* Now and then: asks a server that has been silent whether it lives, and ends the connection if
 * nothing comes within `patience_ms`, or if it has long owed too many answers that nobody waits for
 * any more. */
void cql_conn_tick(struct cql_conn *conn, uint64_t patience_ms);

/* Ends it, as if it had ended by itself; `conn` is freed once the loop has run. */
void cql_conn_end(struct cql_conn *conn, const struct err *why);

/* Where the next request is appended, on a stream that was taken; then cql_conn_sent(). */
static inline struct buf *cql_conn_out(struct cql_conn *conn)
{
	return &conn->out;
}

/* The frame that starts at `start` of `out` goes by `stream`.  Returns its position among all bytes
 * of the connection: it has left, at least in part, once `written` is above. */
uint64_t cql_conn_sent(struct cql_conn *conn, size_t start, int stream);

/* Writes what all connections of the list have. */
void cql_conn_flush(struct cql_conn **dirty);
