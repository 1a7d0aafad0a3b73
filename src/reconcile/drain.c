#include "reconcile/drain.h"

bool drain_is_eligible(const struct place_peer *peer, struct slice_list zones,
		       struct slice_list tags)
{
	return peer->wish == PLACE_ACTIVE && peer->health != HEALTH_DEAD &&
	       zone_allowed(zones, peer->zone) && tags_cover(peer->tags, tags);
}

bool drain_allows_fewer(const struct place_peer *leaving, const struct place_peer *peers, size_t n,
			struct slice_list zones, struct slice_list tags,
			bool (*has_copy)(const void *ctx, uint32_t peer_no), const void *ctx)
{
	bool any = false;

	if (!leaving || leaving->wish != PLACE_DRAINING || !leaving->allow_fewer)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!drain_is_eligible(&peers[i], zones, tags))
			continue;
		if (!has_copy(ctx, peers[i].peer_no))
			return false;
		any = true;
	}
	return any;
}
