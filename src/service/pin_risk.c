#include "service/pin_risk.h"

#include "store/fallback.h"

enum pin_risk pin_risk_of(const struct request *request, const struct cid_view *view,
			  struct peer_zones zones, struct node_list nodes)
{
	/* The time decides only which copies have failed. */
	const struct request_copies count =
		request_copies(request, view->copies, view->n_copies, zones, 0);
	bool whole = false, available = false, unchecked = false;

	if (request_copies_lost(count) && !fallback_is_needed(view, request, zones))
		return RISK_LOST;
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
		return RISK_UNAVAILABLE;
	if (count.damaged > 0)
		return RISK_DAMAGED;
	return unchecked ? RISK_UNCHECKED : RISK_NONE;
}
