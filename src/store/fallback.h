/*
 * fallback.h -- copies that are kept for a request, on nodes that it does not allow.  Pure.
 *
 * A request that lacks copies where it wants them keeps others, up to its maximum (reconcile/excess.h).  Those that
 * no other request pays for are charged to it and count in its quota (rule R14), but do not make it pinned.  The
 * same holds for a copy that is kept without an order, on any node.
 */
#pragma once

#include "store/derive.h"

struct fallback {
	unsigned copies; /* no more than the request lacks for its maximum */
	uint64_t size;   /* as in struct request_copies */
};

/* Those of a request that has the copies `own` on nodes that it allows. */
struct fallback fallback_of(const struct folded_view *view, const struct request *request,
			    struct peer_zones zones, struct request_copies own);

/* Whether it has any and lacks its minimum, so that they serve its reads.  It has none in a
 * view that was read without its requests. */
bool fallback_is_needed(const struct cid_view *view, const struct request *request,
			struct peer_zones zones);
