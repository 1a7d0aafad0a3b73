/*
 * exchange.h -- streams calls to one Kubo node over HTTP, in both directions.
 *
 * Handlers use nodes/nodes.h, which also reaches the nodes of remote workers, and the worker uses the
 * asynchronous client of kubo.h.  A connection and its exchanges belong to one thread at a time.
 */
#pragma once

#include "base/buf.h"
#include "kubo/gateway_address.h"
#include "kubo/kubo.h"

#define KUBO_PIECE_BYTES ((size_t)128 << 10) /* the node is not read while this much waits */

struct kubo_request {
	const char *command; /* with its query, escaped: "pin/ls?arg=..."; or see gateway_call.h */
	const char *content_type; /* of the body; NULL: there is none */
	int64_t idle_us;          /* fail if the node moves no byte for this long */
};

/*
 * One step of a call.  It ends when the call is done, when `body` was taken and is not the last part,
 * when about KUBO_PIECE_BYTES of the reply were read, or after `wait_us`, and it may end earlier.
 * An error of the command is ERR_INVALID with Kubo's message, and any other failure is
 * ERR_UNAVAILABLE.  What was read before a failure is still appended.
 */
struct kubo_step {
	struct slice
		body; /* the next part; afterwards, what was not taken and must be passed again */
	bool last;    /* the body ends with it; always so without a body */
	int64_t wait_us;
	struct buf *reply; /* gets the next bytes */
	bool done;         /* set when the whole reply was read */
};

/* Moves a piece to the end of `to`, without copying it if that is empty. */
void kubo_bytes_move(struct buf *to, struct buf *from);

struct kubo_connection;
struct kubo_exchange;

/* Does not connect yet.  ERR_INVALID for a bad URL or secret. */
bool kubo_connection_new(const struct kubo_node *node, struct kubo_connection **out,
			 struct err *err) MUST_CHECK;
void kubo_connection_free(struct kubo_connection *c); /* after its exchanges; NULL is fine */
DEFINE_CLEANUP(struct kubo_connection, kubo_connection_free)

/* Makes it keep the address of the node's gateway in `address`, which outlives it. */
void kubo_connection_share_gateway(struct kubo_connection *c, struct gateway_address *address);

/* Sets the node that its calls must reach, if the node has a host name.  It has no exchange meanwhile. */
void kubo_connection_set_route(struct kubo_connection *c, const struct kubo_route *route);

/* True once a call has failed to reach the node.  What it knows of the node may be stale then. */
bool kubo_connection_failed(const struct kubo_connection *c);

/* Copies `request`.  A step of any exchange of the connection also advances the others. */
struct kubo_exchange *kubo_exchange_open(struct kubo_connection *c,
					 const struct kubo_request *request);

/* Sends and receives as struct kubo_step describes. */
bool kubo_exchange_step(struct kubo_exchange *x, struct kubo_step *step,
			struct err *err) MUST_CHECK;

/* Aborts a call that is not done.  NULL is fine. */
void kubo_exchange_free(struct kubo_exchange *x);
