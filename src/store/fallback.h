/*
 * fallback.h -- copies that are kept for a request, on nodes that it does not allow.  Pure.
 *
 * No copy is removed while a request lacks its minimum (rule R11).  One that no other request pays for is
 * therefore kept for such a request.  It is charged to it, counts in its quota and is served to it
 * (rule R14), but does not make it pinned.  The same holds for a copy that is kept without an order on any node.
 */
#pragma once

#include "store/derive.h"

struct fallback {
	unsigned copies; /* no more than the request lacks for its maximum */
	uint64_t size;   /* as in struct request_copies */
};

/* Those of a request that has `pinned` copies on nodes that it allows. */
struct fallback fallback_of(const struct folded_view *view, const struct request *request,
			    struct peer_zones zones, unsigned pinned);

/* Whether it has any.  It has none in a view that was read without its requests. */
bool fallback_is_needed(const struct cid_view *view, const struct request *request,
			struct peer_zones zones);
