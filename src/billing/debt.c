#include "billing/debt.h"

#include "base/attr.h"

static const char *const names[] = { "none", "notice", "restricted", "dry_run", "unpinning" };

const char *debt_stage_name(enum debt_stage stage)
{
	return names[stage];
}

enum debt_stage debt_stage_of(struct slice name)
{
	for (enum debt_stage stage = DEBT_NOTICE; stage <= DEBT_UNPINNING; stage++)
		if (slice_eq_str(name, names[stage]))
			return stage;
	return DEBT_NONE;
}

struct debt debt_next(const struct debt_policy *policy, struct debt was, struct debt_review review)
{
	struct debt is = { DEBT_NOTICE, 0, review.today };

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
	if (policy->unpin == UNPIN_OFF || is.days < policy->restrict_days + policy->unpin_days ||
	    was.stage == DEBT_NOTICE)
		return is;
	is.stage = policy->unpin == UNPIN_ON ? DEBT_UNPINNING : DEBT_DRY_RUN;
	if (!review.confirmed && is.stage > was.stage)
		is.stage = was.stage;
	return is;
}
