/*
 * planner.h -- the role that looks at CIDs because a request was made, changed or
 * ended, or because a wait is over.
 *
 * It takes pin.request messages as they come, and reads the store's wake rows when
 * they are due, after a start, and after the bus lost messages.  Several planners
 * may run; each reads the wake rows of the shards it owns, and two owners of one shard are harmless.
 * The role has one planner for each lane, and they share replan.role.
 *
 * In a CQL cluster a pass starts at the stored cursor of its shards.  Rows that were written behind
 * the cursor are found by a slow background pass that reads one shard at a time from the first row.
 * An idle planner polls less often, and then also looks for rows that are not due yet.
 * A failed read of wake rows is logged and retried later, and messages are handled meanwhile.
 */
#pragma once

#include "planning/replan.h"

struct planner_options {
	struct replan_options replan;
	int64_t poll_us;           /* how often due wake rows are read */
	bool polls_less_when_idle; /* down to QUEUE_IDLE_POLL_US, on a cluster */
	/* Called when a pin may have changed, so that its expiry may be new.  May be NULL. */
	void (*stir)(void *ctx);
	void *stir_ctx;
	size_t batch_max;           /* CIDs looked at together */
	struct shard_source shards; /* whose wake rows are read; all by default */
	struct shard_lane lane;     /* of those, and of the hints; all zero: the only one */
};

struct planner;

struct planner *planner_new(const struct planner_options *options);
void planner_free(struct planner *p); /* NULL is fine */
DEFINE_CLEANUP(struct planner, planner_free)

/* Does what is due; *due_us is the mono time to be called again at the latest.  A
 * failure is logged by the caller; the next step tries again. */
bool planner_step(struct planner *p, int64_t *due_us, struct err *err) MUST_CHECK;

/* How long a request's wake row waits before a planner that got no message takes
 * it: the bound on what a lost hint costs. */
#define WAKE_REQUEST_US (60 * US_PER_S)
