/*
 * timekeeper.h -- a server's thread for recovery_step().  It asks the database for the time while
 * the clock is in doubt, and shows what waits in the log and in the metrics.
 */
#pragma once

#include "base/metrics.h"
#include "server/scylla/cluster_store.h"
#include "service/documents.h"
#include "service/restored.h"

struct timekeeper_options { /* what they point to outlives it */
	struct documents docs;
	struct cluster_store *cluster; /* NULL: the store is embedded */
	struct metrics *metrics;
	int64_t max_gap_us;
	int64_t peer_up_us;          /* for the daily advice on single copies; 0: none is logged */
	struct closed_watch *closed; /* is raised at each step in restore mode */
};

struct timekeeper;

/* Takes the first step before it returns, so that no role runs with an unchecked clock.  The caller
 * frees *out even after a failure. */
bool timekeeper_start(const struct timekeeper_options *options, struct timekeeper **out,
		      struct err *err) MUST_CHECK;
void timekeeper_free(struct timekeeper *keeper); /* NULL is fine */

/* For pins_options.clock_lag.  Any thread. */
int64_t timekeeper_lag(void *keeper, int64_t now_us);
