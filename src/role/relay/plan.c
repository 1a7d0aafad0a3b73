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

/* A copy that is to leave its node is a source too, as during a drain. */
static bool is_source(const struct copy *c, const struct copy *wanted)
{
	if (c->state != COPY_PINNED || copy_is_damaged(c))
		return false;
	return c->mode != PIN_DIRECT || wanted->mode == PIN_DIRECT;
}

struct relay_plan relay_plan(const struct cid_view *view, uint32_t target, struct arena *mem)
{
	struct relay_plan plan = { .sources = arena_new_array(mem, uint32_t, view->n_copies + 1) };
	const struct copy *wanted = NULL;

	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == target)
			wanted = &view->copies[i];
	if (!wanted || !waits_for_blocks(wanted))
		return plan;
	/* Until its worker reports on the new generation, the node may have all that it needs. */
	if (wanted->state == COPY_PINNED && !copy_is_damaged(wanted))
		return plan;
	plan.only_root = wanted->mode == PIN_DIRECT;
	for (const struct copy *c = view->copies; c < view->copies + view->n_copies; c++)
		if (c != wanted && is_source(c, wanted))
			plan.sources[plan.n_sources++] = c->peer_no;
	return plan;
}
