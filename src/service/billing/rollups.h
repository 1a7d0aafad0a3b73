/*
 * rollups.h -- daily usage that is stored in `storage_usage`, so that reports need few events.
 *
 * A day is rolled up one full day after it has ended.  Invoices do not use rollups.  An event that
 * is dated in a day that was already rolled up shows only after a recomputation.  The first run
 * of each month does that for the month before.
 */
#pragma once

#include "service/billing/usage.h"

enum rollup_scope { ROLLUP_NEW_DAYS, ROLLUP_LAST_MONTH, ROLLUP_ALL };

/* Stores the days that are due, and rewrites those in `scope` from the events. */
bool rollups_update(const struct documents *docs, struct slice owner, enum rollup_scope scope,
		    struct err *err) MUST_CHECK;

/* As usage_days(), from the rollups and the events after them. */
bool rollups_days(const struct documents *docs, struct slice owner, int64_t from, int64_t to,
		  struct arena *mem, struct day_usage **out, struct err *err) MUST_CHECK;

/* Moves the events that a wrong clock has dated after `after_us` to the present. */
bool rollups_redate(const struct documents *docs, struct slice owner, int64_t after_us, size_t *n,
		    struct err *err) MUST_CHECK;
