/* prices.h -- versioned prices, their assignment to owners, and the charges for a month. */
#pragma once

#include "billing/money.h"
#include "service/billing/usage.h"

/* Adds a version of a price.  All versions of a name have the same currency and decimals. */
bool prices_add(const struct documents *docs, json_t *price, struct err *err) MUST_CHECK;

/* An object of {"versions": [...]} by name, which the caller releases. */
bool prices_list(const struct documents *docs, json_t **out, struct err *err) MUST_CHECK;

/* From `day` on the owner pays the named price instead of "default". */
bool prices_assign(const struct documents *docs, struct slice owner, struct slice name, int64_t day,
		   struct err *err) MUST_CHECK;

/* The name of the price that applies to the owner today, in `mem`; "" if none does. */
bool prices_current(const struct documents *docs, struct slice owner, struct arena *mem,
		    const char **out, struct err *err) MUST_CHECK;

/* Records how full the nodes are, unless today has a record.  *done is false if no node has
 * reported its capacity in the last hour. */
bool prices_record_fill(const struct documents *docs, bool *done, struct err *err) MUST_CHECK;

/* Prices a month up to today.  Sets "lines", "currency", "decimals", "provider", "byte_seconds" and
 * "due" of `invoice`.  *unpriced says that it failed because no price applies. */
bool prices_charge(const struct documents *docs, struct slice owner, struct month month,
		   json_t *invoice, __int128 *total, bool *unpriced, struct err *err) MUST_CHECK;
