/*
 * debt.h -- the stage that an overdue balance has reached.  Pure.
 *
 * Grace periods count the calendar days on which the debt was reviewed.  A clock that jumps, or an
 * outage during which nobody could pay, therefore uses up one day at most.
 */
#pragma once

#include "base/slice.h"

enum debt_stage { DEBT_NONE, DEBT_NOTICE, DEBT_RESTRICTED, DEBT_DRY_RUN, DEBT_UNPINNING };
enum debt_unpin { UNPIN_OFF, UNPIN_DRY_RUN, UNPIN_ON };

struct debt_policy {
	int64_t restrict_days; /* after the notice; 0: never */
	int64_t unpin_days;    /* after the restriction */
	enum debt_unpin unpin;
};

struct debt {
	enum debt_stage stage;
	int64_t days;     /* of grace used since the notice */
	int64_t last_day; /* that was counted */
};

struct debt_review {
	int64_t today;
	int64_t overdue_days; /* of the oldest unpaid invoice; 0: there is no debt */
	bool confirmed;       /* the providers have just confirmed that it is unpaid */
};

/* The state after a review. */
struct debt debt_next(const struct debt_policy *policy, struct debt was, struct debt_review review);

/* "none", "notice", "restricted", "dry_run" or "unpinning". */
const char *debt_stage_name(enum debt_stage stage);

/* The inverse; DEBT_NONE for any other text. */
enum debt_stage debt_stage_of(struct slice name);
