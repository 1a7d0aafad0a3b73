#include "role/relay/plan.h"

static bool waits_for_blocks(const struct copy *c)
{
	if (!c->desired || copy_settled(c))
		return false;
	/* Its worker reports nothing between deleting a corrupt block and fetching it again. */
	if (copy_is_damaged(c) && c->failure == FAILURE_OTHER)
		return true;
	return c->failure == FAILURE_NONE || c->failure == FAILURE_STALLED;
}

struct relay_plan relay_plan(const struct cid_view *view, uint32_t target, struct arena *mem)
{
	struct relay_plan plan = { .sources = arena_new_array(mem, uint32_t, view->n_copies + 1) };
	const struct copy *wanted = NULL;
	struct copy_need need;

	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == target)
			wanted = &view->copies[i];
	if (!wanted || !waits_for_blocks(wanted))
		return plan;
	need = copy_need(wanted->mode, view->cid);
	/* Until its worker reports on the new generation, the node may have all that it needs. */
	if (copy_use(wanted, need).is_source)
		return plan;
	plan.only_root = wanted->mode == PIN_DIRECT;
	for (const struct copy *c = view->copies; c < view->copies + view->n_copies; c++)
		if (c != wanted && copy_use(c, need).is_source)
			plan.sources[plan.n_sources++] = c->peer_no;
	return plan;
}
