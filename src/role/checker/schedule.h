/* schedule.h -- when the checks of one node are due.  Times are monotonic.  Pure. */
#pragma once

#include "nodes/checkup.h"

#define CHECK_DAILY_US (24 * US_PER_H)
#define CHECK_UNSETTLED_US \
	US_PER_MIN /* a restart that applies a remedy may fall between heartbeats */
#define CHECK_CONNECT_US (20 * US_PER_S)
#define CHECK_GATEWAY_US (5 * US_PER_MIN)
#define CHECK_PACED_NODES \
	10 /* with more, the last three grow in proportion, so the load does not */

struct check_schedule {   /* zeroed at first */
	bool has_gateway; /* the caller sets it if visitors depend on the node's gateway */
	bool up;
	unsigned clones;
	int64_t gc_failed_at; /* wall */
	unsigned misses;      /* checks in a row that have not reached the node */
	int64_t all_at, connections_at, gateway_at;
	int64_t repeats_until; /* an earlier check of all is a CHECKUP_REPEAT */
};

/* Takes the node's state.  All checks become due when it comes up, or a clone of it comes or goes. */
void check_schedule_see(struct check_schedule *s, bool up, unsigned clones, int64_t now_us);

/* Takes the time at which its last garbage collection has failed, or 0.  A new failure makes all checks due, because
 * the worker may have found a shared block store. */
void check_schedule_see_collection(struct check_schedule *s, int64_t failed_at, int64_t now_us);

/* When its next check is due, and which; INT64_MAX: never.  `alone`: no other node is known. */
int64_t check_schedule_next(const struct check_schedule *s, bool alone, enum checkup_scope *scope);

/* Takes the outcome of a check.  `n_nodes` counts all nodes. */
void check_schedule_done(struct check_schedule *s, enum checkup_scope scope,
			 enum checkup_outcome outcome, size_t n_nodes, int64_t now_us);
