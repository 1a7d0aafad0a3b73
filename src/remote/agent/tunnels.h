/*
 * tunnels.h -- carries out the orders of servers on a worker's nodes.
 *
 * A call to Kubo runs on a thread of its own, and holds at most one order's body and a bounded part of
 * the reply.  Only the commands of node_command_allowed() are run.  A call that gets no order for TUNNEL_IDLE_US is closed.
 * So is a loan, with its calls, that its holder neither renews nor uses for the time that it has named.  Thread-safe.
 */
#pragma once

#include "remote/protocol.h"

#define TUNNEL_IDLE_US (10 * US_PER_MIN)
#define TUNNELS_MAX    1024
/* Downloads and gateway requests are counted apart, so that they cannot keep an upload out. */
#define TUNNELS_SERVING_MAX 2048

/* Sends an answer.  It must not call the tunnels. */
typedef void tunnel_answer_fn(void *ctx, PbAnswer *answer);

struct tunnels;

struct tunnels *tunnels_new(struct worker *worker, struct clock *clock, tunnel_answer_fn *answer,
			    void *ctx);
void tunnels_free(struct tunnels *t); /* aborts the calls; NULL is fine */

/* Takes an order of kind LEND, RENEW, CALL, DELIVER or CLOSE. */
void tunnels_order(struct tunnels *t, const PbOrder *order);

/* Answers the orders whose wait is over, and removes what has ended.  Call it ten times a second. */
void tunnels_tick(struct tunnels *t);
