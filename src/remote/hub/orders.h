/*
 * orders.h -- what the API asks of a remote worker, wherever that is attached.
 *
 * An order and its answer are items that travel like bus messages.  The calling thread waits.
 */
#pragma once

#include "remote/hub/hub.h"

/* As worker_order_gc(), worker_order_verify() and worker_lend(). */
enum worker_gc hub_order_gc(struct hub *hub, uint32_t peer_no);
bool hub_order_verify(struct hub *hub, uint32_t peer_no);
bool hub_lend(struct hub *hub, uint32_t peer_no, struct worker_loan *out);

/* A client of the peer's node as its number 0, for KUBO_PIN_LIST, KUBO_PIN_LS and KUBO_BLOCK_STAT.  Of
 * the last two it gives only the outcome.  NULL if no worker holds the peer. */
struct kubo *hub_kubo(struct hub *hub, uint32_t peer_no);

/* ---- one call to a node's RPC API ---- */

struct remote_call {
	struct hub *hub;
	uint64_t worker;
	uint32_t peer_no;
	const char *command, *content_type; /* the latter may be NULL */
	int64_t idle_us;
	uint64_t handle; /* 0 until it has started */
	bool sending;    /* the worker still holds a part of the body */
	bool done;
};

/* Starts or continues the call, and returns after `wait_ms` at the latest with the lines of the reply
 * so far, in `mem`.  `body` must be empty while `sending`.  Errors are those of kubo/exchange.h. */
bool remote_call_step(struct remote_call *call, struct slice body, bool last, unsigned wait_ms,
		      struct arena *mem, struct slice *lines, struct err *err) MUST_CHECK;

/* Aborts the call unless it is done. */
void remote_call_end(struct remote_call *call);
