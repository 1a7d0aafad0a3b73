#include "service/endangered.h"

#include "store/stranded.h"

enum danger danger_of(const struct request *request, const struct cid_view *view,
		      struct peer_zones zones, struct node_list nodes)
{
	/* The time decides only which copies have failed. */
	const struct request_copies count =
		request_copies(request, view->copies, view->n_copies, zones, 0);
	bool whole = false, available = false, unchecked = false;

	if (request_copies_lost(count) && !stranded_any(view, request, zones))
		return DANGER_LOST;
	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *c = &view->copies[i];
		const struct peer_row *node = node_list_find(nodes, c->peer_no);

		if (!request_use(request, c).is_charged)
			continue;
		whole = true;
		available |= node && node_list_is_up(node, nodes);
		unchecked |= c->desired && copy_status(c).health == COPY_UNCHECKED;
	}
	if (whole && !available)
		return DANGER_UNAVAILABLE;
	if (count.damaged > 0)
		return DANGER_DAMAGED;
	return unchecked ? DANGER_UNCHECKED : DANGER_NONE;
}
