/*
 * debt.h -- the stage that an overdue balance has reached.  Pure.
 *
 * Grace periods count the calendar days on which the debt was reviewed.  A clock that jumps, or an
 * outage during which nobody could pay, therefore uses up one day at most.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum debt_stage { DEBT_NONE, DEBT_NOTICE, DEBT_RESTRICTED, DEBT_DRY_RUN, DEBT_UNPINNING };
enum debt_unpin { UNPIN_OFF, UNPIN_DRY_RUN, UNPIN_ON };

struct debt_policy {
	int64_t restrict_days; /* after the notice; 0: never */
	int64_t unpin_days;    /* after the restriction */
	enum debt_unpin unpin;
};

#define FINAL_NOTICE_DAYS 7

struct debt {
	enum debt_stage stage;
	int64_t days;           /* of grace used since the notice */
	int64_t last_day;       /* that was counted */
	int64_t removal_day;    /* in the final notice; 0: there is none */
	int64_t final_days;     /* counted since the final notice */
	int64_t payments;       /* that the owner had made by then */
	int64_t large_payments; /* those of them that reach the minimum for removal */
	bool notice_waits; /* the operator's webhooks or mail server have not accepted the notice */
};

struct debt_review {
	int64_t today;
	int64_t overdue_days;   /* of the oldest unpaid invoice; 0: there is no debt */
	int64_t large_days;     /* for how long the debt has reached the minimum for removal */
	int64_t payments;       /* how many the owner has ever made */
	bool paying;            /* money is on its way */
	bool confirmed;         /* the providers have just confirmed that it is unpaid */
	int64_t large_payments; /* the payments that reach the minimum */
	int64_t accepted_on; /* the day on which a waiting final notice was accepted; 0: not yet */
};

/* The state after a review.  The days of a final notice count from its acceptance, and a large
 * payment starts it again. */
struct debt debt_step(const struct debt_policy *policy, struct debt was, struct debt_review review);

/* Whether pins may be removed now.  `is` is the result of debt_step() for this review. */
bool debt_allows_removal(struct debt is, struct debt_review review);

/* "none", "notice", "restricted", "dry_run" or "unpinning". */
const char *debt_stage_name(enum debt_stage stage);
