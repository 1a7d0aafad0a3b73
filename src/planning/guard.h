/*
 * guard.h -- the mass-unpin guard: a bound on copies given up for no reason of a user's.
 *
 * Copies go because requests end or expire, or because an operator drains a peer.  All other
 * unpins (a peer taken for dead, a surplus, a rebalance) are decisions of our own, and a
 * fault in what they rest on could empty a cluster.  Of those a pass makes no more than a
 * share of the CIDs it has looked at, but may always make a few.  (Each role, of which a
 * process has three, has passes of its own.)  What is held back stays
 * pinned and is looked at again in the next pass; nothing else waits for it.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "reconcile/reconcile.h"

struct guard_bounds {
	unsigned permille; /* of the CIDs looked at in a pass */
	unsigned least;    /* copies that may go in any case */
	int64_t window_us; /* a pass */
};

struct guard {            /* of one role (replan_role.h); all zero at first */
	int64_t pass_end; /* mono */
	uint64_t seen, given_up;
	bool told; /* for callers: that this pass holds something back was logged */
};

/* The part of `least` that falls to a process with this set of the 64 shards, rounded up. */
static inline unsigned guard_share(unsigned least, uint64_t shards)
{
	return (unsigned)(((uint64_t)least * (unsigned)__builtin_popcountll(shards) + 63) / 64);
}

/* `n` more CIDs are looked at; begins a new pass when the last one is over. */
void guard_see(struct guard *g, const struct guard_bounds *bounds, int64_t mono_us, size_t n);

/* May `copies` more be given up in this pass?  If so they count. */
bool guard_take(struct guard *g, const struct guard_bounds *bounds, unsigned copies);

/* Leaves the copies of a plan as they are of whose peers `which` is true, and tells their workers
 * nothing. */
void plan_leave_out(struct reconcile_plan *plan,
		    bool (*which)(const struct reconcile_plan *plan, uint32_t peer_no),
		    struct arena *mem);

/* The same of those that it would give up. */
void guard_strip(struct reconcile_plan *plan, struct arena *mem);
