#include "billing/debt.h"

#include "base/attr.h"

static const char *const names[] = { "none", "notice", "restricted", "dry_run", "unpinning" };

const char *debt_stage_name(enum debt_stage stage)
{
	return names[stage];
}

/* `left` is the number of days of grace that remain. */
static void give_final_notice(struct debt *is, struct debt was, struct debt_review review,
			      int64_t left)
{
	/* Earlier releases counted only all payments. */
	const bool has_paid =
		was.payments != review.payments && was.large_payments != review.large_payments;

	is->payments = review.payments;
	is->large_payments = review.large_payments;
	if (!was.removal_day || was.stage < DEBT_RESTRICTED || has_paid) {
		is->removal_day =
			review.today + (left > FINAL_NOTICE_DAYS ? left : FINAL_NOTICE_DAYS);
		is->notice_waits = true;
		return;
	}
	is->removal_day = was.removal_day;
	is->notice_waits = was.notice_waits && review.accepted_on == 0;
	if (!was.notice_waits) {
		is->final_days = was.final_days + (review.today > was.last_day);
	} else if (review.accepted_on) {
		is->final_days = review.today > review.accepted_on;
		if (is->removal_day < review.accepted_on + FINAL_NOTICE_DAYS)
			is->removal_day = review.accepted_on + FINAL_NOTICE_DAYS;
	}
}

struct debt debt_step(const struct debt_policy *policy, struct debt was, struct debt_review review)
{
	struct debt is = { DEBT_NOTICE, 0, review.today };
	int64_t left;

	if (review.overdue_days <= 0)
		return (struct debt){ DEBT_NONE };
	if (was.stage == DEBT_NONE)
		return is;
	is.days = was.days + (review.today > was.last_day);
	if (review.today < was.last_day)
		is.last_day = was.last_day;
	/* When an old invoice is paid, a newer one gets its own grace. */
	if (is.days >= review.overdue_days)
		is.days = review.overdue_days - 1;
	if (policy->restrict_days == 0 || is.days < policy->restrict_days)
		return is;
	is.stage = DEBT_RESTRICTED;
	left = policy->restrict_days + policy->unpin_days -
	       (is.days < review.large_days ? is.days : review.large_days - 1);
	if (policy->unpin == UNPIN_OFF || review.large_days <= 0 || left > FINAL_NOTICE_DAYS)
		return is;
	if (policy->unpin == UNPIN_ON)
		give_final_notice(&is, was, review, left);
	if (left > 0 || was.stage == DEBT_NOTICE)
		return is;
	if (policy->unpin == UNPIN_ON &&
	    (is.final_days < FINAL_NOTICE_DAYS || review.today < is.removal_day))
		return is;
	is.stage = policy->unpin == UNPIN_ON ? DEBT_UNPINNING : DEBT_DRY_RUN;
	if ((!review.confirmed || review.paying) && is.stage > was.stage)
		is.stage = was.stage;
	return is;
}

bool debt_allows_removal(struct debt is, struct debt_review review)
{
	return is.stage == DEBT_UNPINNING && review.confirmed && !review.paying;
}
