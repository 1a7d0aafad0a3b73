#include "service/pins/predecessor.h"

/* The peers that have the content or are to get it, sorted.  Failing ones count only if no other has it. */
static size_t peers_of(const struct owner_pin *old, const struct cid_view *view, uint32_t *out)
{
	bool is_held = false;
	size_t n = 0;

	for (size_t i = 0; i < view->n_copies; i++)
		is_held |= copy_counts_for(&view->copies[i], old->mode);
	for (size_t i = 0; i < view->n_copies && n < PIN_REPLICAS_MAX; i++) {
		const struct copy *copy = &view->copies[i];

		if (copy->desired &&
		    (!is_held || copy_counts_for(copy, old->mode) || !copy_has_failed(copy)))
			out[n++] = copy->peer_no;
	}
	return n;
}

bool predecessor_prefer_nodes(struct store *store, const struct owner_pin *old, struct pin_ask *ask,
			      struct arena *mem, struct err *err)
{
	const struct fact *creation;
	struct peer_row *peers;
	struct cid_view view;
	uint32_t *numbers;
	size_t n;

	if (!old || slice_eq(ask->cid, old->cid))
		return true;
	if (old->rf_max == REPLICAS_EVERYWHERE || ask->predecessor_nodes.n > 0)
		return true;
	if (!store_view(store, old->cid, mem, &view, err))
		return false;
	numbers = arena_new_array(mem, uint32_t, view.n_copies);
	n = peers_of(old, &view, numbers);
	if (n == 0) { /* it is not placed yet */
		if (!store_creation(store, old, mem, &creation, err))
			return false;
		if (creation)
			ask->predecessor_nodes = creation->predecessor_nodes.n > 0
							 ? creation->predecessor_nodes
							 : creation->allocations;
		return true;
	}
	if (!store_some_peers(store, numbers, n, mem, &peers, &n, err))
		return false;
	ask->predecessor_nodes =
		(struct slice_list){ .at = arena_new_array(mem, struct slice, n), .n = n };
	for (size_t i = 0; i < n; i++)
		ask->predecessor_nodes.at[i] = peers[i].peer_id;
	return true;
}
