/*
 * orders.h -- what the API asks of a remote worker, wherever that is attached.
 *
 * An order and its answer are items that travel like bus messages.  The calling thread waits, and
 * repeats the order, because a server that relays it may die.
 */
#pragma once

#include "nodes/nodes.h"
#include "remote/hub/hub.h"

/* An order for the worker that holds the peer. */
PbOrder hub_order_for(struct hub *hub, Pinfold__V1__Order__Kind kind, uint32_t peer_no);

/* Sends an order and gives its answer in `mem`; NULL if the worker has left or does not answer. */
const PbAnswer *hub_ask(struct hub *hub, PbOrder *order, struct arena *mem);

/* The same, but it stops waiting once the calls of that link are cancelled. */
const PbAnswer *hub_ask_on(struct hub *hub, PbOrder *order, const struct node_link *node,
			   struct arena *mem);

/* As worker_order_gc() and worker_order_verify(). */
enum worker_gc hub_order_gc(struct hub *hub, uint32_t peer_no, bool force);
bool hub_order_verify(struct hub *hub, uint32_t peer_no, const struct verify_order *what);
