#include "planning/loss_check.h"

/* The cached node on whose death this desired state rests, or NULL. */
static const struct place_peer *presumed_dead(const struct peers *cached, const struct copy *copy)
{
	if (!copy->desired || copy->reason != REASON_LOST)
		return NULL;
	for (size_t i = 0; i < cached->n; i++) {
		const struct place_peer *peer = &cached->at[i];

		if (peer->peer_no == copy->peer_no)
			return peer->health == HEALTH_DEAD && peer->wish != PLACE_FORGOTTEN ? peer
											    : NULL;
	}
	return NULL;
}

static bool has_returned(struct loss_check *check, const struct place_peer *peer, bool *out,
			 struct err *err)
{
	enum loss_verdict *verdict;
	struct peers now;

	if (!check->verdicts)
		check->verdicts = arena_new_array(check->mem, enum loss_verdict, check->cached->n);
	verdict = &check->verdicts[peer - check->cached->at];
	if (*verdict == LOSS_UNCHECKED) {
		if (!peers_load_some(check->store, check->watch, &peer->peer_no, 1, check->mem,
				     &now, err))
			return false;
		*verdict = now.n == 1 && now.at[0].health == HEALTH_UP ? LOSS_NODE_RETURNED
								       : LOSS_CONFIRMED;
	}
	*out = *verdict == LOSS_NODE_RETURNED;
	check->outdated |= *out;
	return true;
}

static void remove_desired(struct reconcile_plan *plan, size_t index, struct arena *mem)
{
	struct copy *kept = arena_new_array(mem, struct copy, plan->n_desired);
	size_t n = 0;

	for (size_t i = 0; i < plan->n_desired; i++)
		if (i != index)
			kept[n++] = plan->desired[i];
	plan->desired = kept;
	plan->n_desired = n;
}

bool loss_check_plan(struct loss_check *check, struct reconcile_plan *plan, struct arena *mem,
		     struct err *err)
{
	for (size_t i = plan->n_desired; i-- > 0;) {
		const struct place_peer *peer = presumed_dead(check->cached, &plan->desired[i]);
		bool returned = false;

		if (peer && !has_returned(check, peer, &returned, err))
			return false;
		if (returned)
			remove_desired(plan, i, mem);
	}
	return true;
}
