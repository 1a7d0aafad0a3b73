#include "planning/restore_hold.h"

#include "planning/guard.h"

static const struct copy *planned(const struct reconcile_plan *plan, uint32_t peer_no)
{
	for (size_t i = 0; i < plan->n_desired; i++)
		if (plan->desired[i].peer_no == peer_no)
			return &plan->desired[i];
	return NULL;
}

/* The plan removes it, or an earlier plan did and its worker has not carried that out. */
static bool is_leaving(const struct copy *stored, const struct reconcile_plan *plan)
{
	const struct copy *next = planned(plan, stored->peer_no);

	return next ? !next->desired
		    : !stored->desired && !copy_is_ahead(stored) && !copy_settled(stored);
}

static bool contains(const uint32_t *peers, size_t n, uint32_t peer_no)
{
	for (size_t i = 0; i < n; i++)
		if (peers[i] == peer_no)
			return true;
	return false;
}

size_t restore_hold_back(const struct holds *holds, const struct copy *copies, size_t n_copies,
			 struct reconcile_plan *plan, struct arena *mem, uint32_t **peers)
{
	const struct reconcile_plan whole = *plan;
	uint32_t *held, *others;
	size_t n = 0;

	*peers = NULL;
	if (holds->restored_at == 0)
		return 0;
	held = *peers = arena_new_array(mem, uint32_t, n_copies);
	for (size_t i = 0; i < n_copies; i++)
		if (is_leaving(&copies[i], plan))
			held[n++] = copies[i].peer_no;
	if (n == 0)
		return 0;
	plan->given_up = held;
	plan->n_given_up = n;
	guard_strip(plan, mem);
	plan->given_up = others = arena_new_array(mem, uint32_t, whole.n_given_up);
	plan->n_given_up = 0;
	for (size_t i = 0; i < whole.n_given_up; i++)
		if (!contains(held, n, whole.given_up[i]))
			others[plan->n_given_up++] = whole.given_up[i];
	plan->n_held += (unsigned)n;
	return n;
}
