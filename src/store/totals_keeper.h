/*
 * totals_keeper.h -- recounts the owners whose totals a race or a crash may have left wrong.
 *
 * On a cluster, a writer that has raced with another, or was slow, leaves a wake row, as one that crashes
 * does.  The pass for that row marks the CID's owners (recount_claims.h).  The keeper polls the marks, runs
 * a claimed recount (recount.h) of those in its shards, and ends the claims of counters that have died.
 *
 * For one thread.  Its store outlives it.
 */
#pragma once

#include "store/store.h"

#define TOTALS_POLL_US (5 * US_PER_S)

struct totals_keeper;

/* A keeper without a recount. */
struct totals_keeper *totals_keeper_new(struct store *store) __attribute__((returns_nonnull));
void totals_keeper_free(struct totals_keeper *keeper); /* NULL is fine */
DEFINE_CLEANUP(struct totals_keeper, totals_keeper_free)

/* Does what is due for the owners of `shards`.  *corrected is the number of totals that it has corrected,
 * and *due_us the monotonic time of the next step.  Both are also set after a failure. */
bool totals_keeper_step(struct totals_keeper *keeper, uint64_t shards, size_t *corrected,
			int64_t *due_us, struct err *err) MUST_CHECK;

/* Whether it runs a recount, or last saw a claim that it may have to end. */
bool totals_keeper_is_busy(const struct totals_keeper *keeper);
