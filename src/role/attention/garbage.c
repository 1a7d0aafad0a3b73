#include "role/attention/garbage.h"

bool garbage_estimate(struct leftovers *leftovers, struct nodes *nodes, const struct peer_row *peer,
		      struct arena *mem, struct garbage *out, struct err *err)
{
	struct worker_node node;

	if (!leftovers_of_node(leftovers, peer->peer_no, mem, out, err))
		return false;
	/* Content that is pinned and removed again counts each time. */
	if (peer->measured_at > 0 && out->bytes > peer->used_bytes)
		out->bytes = peer->used_bytes;
	if (!nodes_get(nodes, peer->peer_no, &node) || node.unpinned_bytes <= out->bytes)
		return true;
	if (node.unpinned_bytes / 2 > out->bytes)
		out->owner.len = 0;
	out->bytes = node.unpinned_bytes;
	return true;
}
