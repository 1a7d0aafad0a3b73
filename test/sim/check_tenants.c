/*
 * check_tenants.c -- no call of one owner lowers the status of another's pin (rule R15).
 *
 * A call reaches other owners through the orders that a planner derives from it.  The linker routes every plan
 * through this file, and only the state of a node may excuse a plan that lowers a status.  What workers report
 * about such orders is checked by check_roots() in check.c, and by the scenario `neighbours`.
 */
#include "reconcile/shortlist.h"
#include "sim.h"

typeof(shortlist_step) real_step __asm__("__real_shortlist_step");
typeof(shortlist_step) checked_step __asm__("__wrap_shortlist_step");

static struct sim *watched;

void sim_watch_plans(struct sim *sim)
{
	watched = sim;
}

static bool node_excuses(const struct reconcile_view *view, uint32_t peer_no)
{
	for (size_t i = 0; i < view->n_peers; i++) {
		const struct place_peer *peer = &view->peers[i];

		if (peer->peer_no == peer_no)
			return peer->health == HEALTH_DEAD || peer->wish == PLACE_FORGOTTEN ||
			       peer->allow_fewer;
	}
	return true;
}

/* The desired copies of the view; with a plan, after its orders for them. */
static struct cid_view desired_copies(const struct reconcile_view *view,
				      const struct reconcile_plan *plan, struct arena *mem)
{
	struct copy *copies = arena_new_array(mem, struct copy, view->n_copies);
	size_t n = 0;

	for (size_t i = 0; i < view->n_copies; i++) {
		if (!view->copies[i].desired)
			continue;
		copies[n] = view->copies[i];
		for (size_t k = 0; plan && k < plan->n_desired; k++)
			if (plan->desired[k].peer_no == copies[n].peer_no &&
			    !node_excuses(view, copies[n].peer_no))
				copies[n] = plan->desired[k];
		n++;
	}
	return (struct cid_view){ .copies = copies, .n_copies = n };
}

static bool is_pinned(const struct request *r, const struct cid_view *view, struct peer_zones zones)
{
	return request_status(r, view->copies, view->n_copies, zones, 0, 0) == STATUS_PINNED;
}

static void check_plan(const struct reconcile_view *view, const struct reconcile_plan *plan,
		       struct arena *mem)
{
	const struct cid_view before = desired_copies(view, NULL, mem);
	const struct cid_view after = desired_copies(view, plan, mem);
	struct peer_zone *at = arena_new_array(mem, struct peer_zone, view->n_peers);
	const struct peer_zones zones = { .at = at, .n = view->n_peers };

	for (size_t i = 0; i < view->n_peers; i++)
		at[i] = (struct peer_zone){ .peer_no = view->peers[i].peer_no,
					    .zone = view->peers[i].zone };
	for (size_t i = 0; i < view->n_requests; i++) {
		const struct request *r = view->requests[i].request;

		if (view->requests[i].wanted && is_pinned(r, &before, zones) &&
		    !is_pinned(r, &after, zones))
			sim_violated(watched, "cid %u: an order lowers the status of a pin of %.*s",
				     sim_cid_of(watched, view->cid), SLICE_FMT(r->create->owner));
	}
}

struct reconcile_plan checked_step(const struct reconcile_view *view, size_t n_zones,
				   const struct reconcile_policy *policy, struct arena *mem)
{
	const struct reconcile_plan plan = real_step(view, n_zones, policy, mem);

	if (plan.n_desired > 0)
		check_plan(view, &plan, mem);
	return plan;
}
