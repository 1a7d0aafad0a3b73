/*
 * failing_store.h -- a store back end whose n-th call fails.
 *
 * Wraps another back end.  Calls are counted from 1: each read, swap and drop, and each
 * write (where the wrapped one has no lock(), each row of a write, so that a batch can
 * land in part).  One that fails before its effect says ERR_UNAVAILABLE, one that fails
 * after it ERR_TIMEOUT.  Any thread may call it; which call is the n-th is only sure while
 * one does.  Apart from that, writes or waits for durability can fail, as on a full disk, and the
 * facts of one CID can be made unreadable, as by a damaged block.
 */
#pragma once

#include <stdatomic.h>

#include "store/store_ops.h"

struct failing_store {
	struct store_backend base; /* for store_open(); closing it leaves `inner` */
	struct store_ops ops;
	struct store_backend *inner;
	atomic_uint calls;   /* so far */
	atomic_uint steps;   /* so far; what is asked for at once is one */
	atomic_uint fail_at; /* this one fails; 0: none */
	atomic_bool after;   /* it takes effect first */
	enum err_code code;  /* that it says otherwise, if not ERR_UNAVAILABLE */
	atomic_uint lose_at; /* this one, a swap, comes too late: another was faster; 0: none */
	atomic_bool no_room; /* nothing is written: ERR_NO_SPACE */
	atomic_bool no_sync; /* nothing becomes durable: ERR_NO_SPACE */
	atomic_bool damaged; /* as with a bad block that verify() and writing have met */
	atomic_uint logged;  /* reads so far that ended with ERR_CORRUPT and were no probes */
	atomic_uint syncs;   /* waits for durability so far */
	atomic_uint fail_sync_at;     /* this one fails as well, alone; 0: none */
	atomic_uint wakes_from_first; /* reads of several shards of wake from the first row */
	atomic_bool wakes_time_out;   /* every read of wake fails */
	_Atomic uint64_t durable;     /* the highest mark that a wait succeeded for */
	struct slice bad_cid;  /* reads that meet a fact of it end with ERR_CORRUPT; empty: none */
	uint64_t bad_rev;      /* only the fact of this rev; 0: each */
	struct slice bad_copy; /* the same of its copies */
	struct slice bad_pin;  /* of its rows in pins_by_peer */
	struct slice bad_deny; /* the entry of that digest */
	struct slice bad_due;  /* its rows in wake, peer_open and pin_ttl_queue; they make no sense,
				  and who asks for it gets past them */
	bool block;            /* nobody does */
	uint32_t bad_bucket, bad_buckets; /* the first, and how many from it on: a damaged block of
					     facts; 0: none */

	unsigned dead_pages;   /* of tombstones before the first row of peer_open, as in ScyllaDB */
	unsigned most_crossed; /* of those, by one read */

	void (*before_read)(void *ctx, enum table table); /* what others do then; NULL: nothing */
	void (*before_sync)(void *ctx); /* what they do while one waits for a disk */
	void *ctx;
};

/* *failing is the caller's and outlives the store. */
void failing_store_init(struct failing_store *failing, struct store_backend *inner);

/* From now on the store keeps queue cursors, as it does on a CQL cluster. */
void failing_store_use_cursors(struct failing_store *failing);
