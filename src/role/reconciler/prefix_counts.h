/*
 * prefix_counts.h -- desired and drifted copies for each value of the mh_prefix label.
 *
 * The same struct holds totals and signed changes to them.  Pure.
 */
#pragma once

#include "base/metrics.h"
#include "planning/outcome.h"
#include "store/rows.h"

struct prefix_counts {
	int64_t desired[METRIC_PREFIXES];
	int64_t drifted[METRIC_PREFIXES]; /* missing plus surplus */
};

static inline unsigned prefix_of_bucket(uint32_t bucket)
{
	return bucket >> (BUCKET_BITS - METRIC_PREFIX_BITS);
}

/* Records a change to the copies of a CID in `bucket`. */
void prefix_counts_note(struct prefix_counts *counts, uint32_t bucket,
			const struct copy_counts *change);

/* Like prefix_counts_note(), for totals: they never fall below zero. */
void prefix_counts_apply(struct prefix_counts *totals, uint32_t bucket,
			 const struct copy_counts *change);

/* Raises negative counts to zero. */
void prefix_counts_clamp(struct prefix_counts *counts);

/* Estimates the totals from the overall number of desired copies, which the keyed hash spreads
 * evenly.  Drift is not spread evenly, so it starts at zero. */
void prefix_counts_estimate(struct prefix_counts *totals, uint64_t desired);
