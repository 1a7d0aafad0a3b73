/*
 * shared_orders.h -- sweep orders and positions for servers that divide the shards among them.
 *
 * It has the role of sweep_orders.h.  The job_cursor row "orders" holds four numbers of 8 bytes,
 * big-endian: how many orders were given, and the sets of shards that still need a sweep, a
 * rebalance, and a sweep without the guard.  Each server polls it, and clears its shards when a sweep
 * that began after the latest order has ended.  So an order survives the death of any server.  The row's epoch
 * counts the notes of imports.
 *
 * The row "NN/sweep" holds the position of a running sweep while that is in shard NN.
 */
#pragma once

#include "role/reconciler/sweep_orders.h"

struct shared_orders { /* of the thread that sweeps; zero except for `store` at first */
	struct store *store;
	uint64_t shards;  /* that are swept */
	uint64_t begun;   /* the number of orders when the running or last sweep began */
	bool covers;      /* that sweep began at the first of the shards */
	bool waiting;     /* an order for these shards has not begun */
	uint64_t imports; /* the number of notes at the last poll */
	uint64_t cursors; /* shards that have a position row */
};

/* Orders a sweep of all shards, durably.  Any thread. */
bool shared_orders_give(struct store *store, bool rebalance, bool force,
			struct err *err) MUST_CHECK;

/* Tells all servers that an import writes copies.  Any thread. */
bool shared_orders_note_import(struct store *store, struct err *err) MUST_CHECK;

/* Takes over `shards`.  *at is the position of an unfinished sweep of them, or NULL. */
bool shared_orders_resume(struct shared_orders *o, uint64_t shards, const struct slice **at,
			  struct arena *mem, struct err *err) MUST_CHECK;

/* Updates `waiting` and `imports`. */
bool shared_orders_poll(struct shared_orders *o, struct err *err) MUST_CHECK;

/* A sweep begins.  *kind and *ordered say what was ordered for these shards. */
bool shared_orders_begin(struct shared_orders *o, struct sweep_kind *kind, bool *ordered,
			 struct err *err) MUST_CHECK;

/* Stores the position of the running sweep; empty: it has none. */
bool shared_orders_keep(struct shared_orders *o, struct slice at, struct err *err) MUST_CHECK;

/* The running sweep has ended. */
bool shared_orders_end(struct shared_orders *o, struct err *err) MUST_CHECK;
