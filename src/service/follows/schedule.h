/*
 * schedule.h -- the durable queue of follows, and the leases that share them among servers.
 *
 * An entry is written before its follow and deleted after it (rule R10).  A lease only avoids
 * duplicate work: every step of a visit is safe to repeat.
 */
#pragma once

#include "service/documents.h"
#include "service/follows/follow.h"

struct follow_ref {
	struct slice owner, name; /* the name is canonical */
};

/* Makes sure that an entry exists.  A new one is due in a minute. */
bool schedule_announce(const struct documents *docs, struct follow_ref ref,
		       struct err *err) MUST_CHECK;

/* Makes a check due now, and forgets the last problem. */
bool schedule_wake(const struct documents *docs, struct follow_ref ref, struct err *err) MUST_CHECK;

/* An entry that does not exist reads as empty. */
bool schedule_get(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		  struct follow_schedule *out, struct err *err) MUST_CHECK;

/* Leases an entry if it is due.  *out is set if it was *taken. */
bool schedule_take(const struct documents *docs, struct follow_ref ref, int64_t lease_us,
		   struct arena *mem, struct follow_schedule *out, bool *taken,
		   struct err *err) MUST_CHECK;

/* Ends a lease: stores `leased`, or with `remove` deletes the entry.  If the entry was woken or taken
 * in the meantime, only `listed` is stored. */
bool schedule_finish(const struct documents *docs, struct follow_ref ref,
		     const struct follow_schedule *leased, bool remove, struct err *err) MUST_CHECK;

/* Calls `fn` for every entry; its arguments are valid during the call.  A bucket that cannot be read
 * fails the scan, but does not hide the others. */
typedef void schedule_fn(void *ctx, struct follow_ref ref, const struct follow_schedule *s);
bool schedule_scan(const struct documents *docs, schedule_fn *fn, void *ctx,
		   struct err *err) MUST_CHECK;
