#include "planning/deferring.h"

static bool all_settled(const struct deferring_view *v)
{
	for (size_t i = 0; i < v->n_copies; i++)
		if (!copy_settled(&v->copies[i]))
			return false;
	return true;
}

/* Nothing but the workers' reports is awaited. */
static bool is_routine(const struct deferring_view *v)
{
	const struct reconcile_plan *plan = v->plan;

	for (size_t i = 0; i < v->n_copies; i++)
		if (copy_status(&v->copies[i]).progress == PROGRESS_FAILED)
			return false;
	return !v->unusual && plan->missing == 0 && plan->n_held == 0 && plan->n_forget == 0 &&
	       plan->n_publish >= plan->n_desired;
}

/* These go out before the store is read again.  A pinned DAG cannot harm a request that the pass has
 * missed, and an unpin is checked once more by its worker (rule R11). */
static bool is_first_or_last_assignment(const struct deferring_view *v)
{
	for (size_t i = 0; i < v->plan->n_desired; i++) {
		const struct copy *copy = &v->plan->desired[i];

		if (copy->desired ? v->n_before > 0 || copy->mode != PIN_RECURSIVE : v->wanted)
			return false;
	}
	return v->n_reported == 0;
}

struct deferring deferring_of(const struct deferring_view *v)
{
	const struct deferring ordinary = { 0 }, assigned = { true, false, DEFER_ASSIGNED_US };
	const bool several = v->n_copies > 1;

	if (all_settled(v))
		return (struct deferring){ .spent = v->remembered };
	if (!is_routine(v))
		return ordinary;
	if (v->plan->n_desired > 0)
		return is_first_or_last_assignment(v) && !v->due ? assigned : ordinary;
	if (!v->remembered)
		return ordinary;
	if (v->due || (v->n_reported > 0 && !several))
		return (struct deferring){ .keep = true };
	return v->n_reported > 0 ? (struct deferring){ true, false, DEFER_REPORTED_US } : assigned;
}
