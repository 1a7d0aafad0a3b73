/*
 * flight.h -- sends the reads and writes of one caller concurrently.
 *
 * Writes to one partition share a batch, some go with those of other callers (merged_writes.h), and
 * additions to an owner's totals become writes of the new sums (totals.h).
 */
#pragma once

#include "store/scylla/backend.h"

/* Returns when all have ended.  After a failure, any of the writes may have been applied. */
bool flight_run(struct store_scylla *s, const struct store_write *writes, size_t n_writes,
		const struct store_reading *readings, size_t n_readings, struct err *err);
