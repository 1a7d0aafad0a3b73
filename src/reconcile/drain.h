/* drain.h -- the exception to rule R11 for `pinfold peer drain --allow-fewer`.  Pure. */
#pragma once

#include "reconcile/placement.h"

/* True if the peer could be given a copy for these zones and tags, now or after a short outage. */
bool drain_is_eligible(const struct place_peer *peer, struct slice_list zones,
		       struct slice_list tags);

/* True if the copy on `leaving` may go although a request with these zones and tags lacks its minimum:
 * the operator allows it, and every eligible peer, at least one, has a copy. */
bool drain_allows_fewer(const struct place_peer *leaving, const struct place_peer *peers, size_t n,
			struct slice_list zones, struct slice_list tags,
			bool (*has_copy)(const void *ctx, uint32_t peer_no), const void *ctx);
