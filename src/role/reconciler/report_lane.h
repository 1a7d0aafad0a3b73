/*
 * report_lane.h -- records the workers' reports about the CIDs of one lane, and writes their deferred rows.
 *
 * A lane belongs to one thread.  It takes all messages of its shards, whether or not this server owns them.
 */
#pragma once

#include "planning/replan.h"

struct report_lane_options {
	struct replan_options replan; /* with the reconciler's `role`, `views` and `spent` */
	struct shard_lane lane;
	size_t batch_max; /* CIDs of one pass */
	int64_t idle_us;  /* it looks for deferred rows at least this often */
};

struct report_lane;

/* Copies the options. */
struct report_lane *report_lane_new(const struct report_lane_options *options);
void report_lane_free(struct report_lane *lane); /* NULL is fine */

/* As planner_step(). */
bool report_lane_step(struct report_lane *lane, int64_t *due_us, struct err *err) MUST_CHECK;

/* From any thread: how many reports it has recorded. */
uint64_t report_lane_count(const struct report_lane *lane);
