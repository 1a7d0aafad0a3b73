/*
 * balances.h -- what an owner stored at the start of each month, so that a month's usage needs only
 * that month's events (rule R16).
 *
 * An event that a wrong clock dates in a closed month would be missed for good.  So closing a month
 * compares the result with the owner's pin totals, and replays all events if they have drifted apart.
 */
#pragma once

#include "service/billing/usage.h"

/* Where a replay for this month begins: at its balance, or else at the first event. */
bool balances_start(const struct documents *docs, struct slice owner, struct month month,
		    struct usage_start *out, struct err *err) MUST_CHECK;

/* As usage_days(), for the days of one month up to `last`. */
bool balances_days(const struct documents *docs, struct slice owner, struct month month,
		   int64_t last, struct arena *mem, struct day_usage **out,
		   struct err *err) MUST_CHECK;

/* Stores the balance at the end of a month that has ended, unless it exists. */
bool balances_close(const struct documents *docs, struct slice owner, struct month month,
		    struct err *err) MUST_CHECK;

/* Deletes the owner's balances.  The next month that is closed replays all events. */
bool balances_discard(const struct documents *docs, struct slice owner, struct err *err) MUST_CHECK;
