/*
 * excess.h -- when a request that cannot be placed as it asks can still do without a copy.  Pure.
 *
 * Such a request keeps copies on nodes that it does not allow, but is charged for no more than its maximum.  It
 * therefore keeps no more than that (rule R14).  The planner and the pre-unpin check both decide by this rule.
 */
#pragma once

#include "model/pin.h"

struct other_copies { /* that are whole and desired, on nodes that are up */
	unsigned all;
	unsigned allowed; /* by the request */
};

/* Whether a copy exceeds a request's maximum.  One on a node that the request allows counts for its status, so only
 * other such copies can stand in for it. */
static inline bool copy_is_excess(int32_t rf_max, bool is_allowed, struct other_copies others)
{
	if (rf_max == REPLICAS_EVERYWHERE)
		return false;
	return (is_allowed ? others.allowed : others.all) >= (unsigned)(rf_max > 1 ? rf_max : 1);
}
