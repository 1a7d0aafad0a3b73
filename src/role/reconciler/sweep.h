/*
 * sweep.h -- the reconciler's periodic pass over all CIDs of its shards, and the upkeep that follows it.
 *
 * reconciler.h describes what a sweep does.  Only the reconciler's thread calls these functions, unless noted.
 */
#pragma once

#include "role/reconciler/reconciler.h"

#define PUT_OFF_LOOK_US (10 * US_PER_MS) /* how soon deferred work is tried again */

struct sweep;

/* The caller owns `replanner` and `step_mem`, and resets the latter before each step. */
struct sweep *sweep_new(const struct reconciler_options *options, struct replanner *replanner,
			struct arena *step_mem);
/* Does not store the position; each step has done that. */
void sweep_free(struct sweep *sw);

/* From any thread: all of the state but the reports and the walks. */
void sweep_state(struct sweep *sw, struct reconciler_state *out);
/* From any thread: the counts of copies that the sweeps keep. */
struct sweep_count *sweep_counts(struct sweep *sw);
/* From any thread: stores an operator's order. */
bool sweep_order(struct sweep *sw, bool rebalance, bool force, struct err *err) MUST_CHECK;
/* From any thread: see reconciler_note_import(). */
bool sweep_note_import(struct sweep *sw, struct err *err) MUST_CHECK;

/* Reads the orders and imports that any server has noted. */
bool sweep_poll_orders(struct sweep *sw, bool is_first, struct err *err) MUST_CHECK;
/* Starts a whole sweep in some seconds, because the counts of copies are wrong. */
void sweep_recount_soon(struct sweep *sw);
/* The next sweep checks the derived rows of every CID. */
void sweep_make_thorough(struct sweep *sw);
/* A peer has come.  Repeats the part that the running sweep has passed, or starts a sweep. */
void sweep_repeat(struct sweep *sw);
/* Whether a sweep has seen every CID of the current shards. */
bool sweep_has_seen_all(const struct sweep *sw);

/* `shards` is a contiguous range, or none. */
void sweep_select_shards(struct sweep *sw, uint64_t shards);
/* Reads the stored position, once for each selection of shards.  It must succeed before a step. */
bool sweep_resume(struct sweep *sw, struct err *err) MUST_CHECK;
/* Starts a sweep if one is due, and does one batch of it. */
bool sweep_step(struct sweep *sw, struct err *err) MUST_CHECK;
/* When the next batch is due, in monotonic time; at most `idle_us` while no sweep runs. */
int64_t sweep_due(const struct sweep *sw, int64_t idle_us);
/* When the owners' totals need the next step, in monotonic time. */
int64_t sweep_totals_due(const struct sweep *sw);
