/* drains.h -- which draining nodes may leave requests with fewer copies (reconcile/drain.h). */
#pragma once

#include "reconcile/placement.h"
#include "service/documents.h"

/* Allows it for a node, or takes that back.  Call it before every change of the node's wish. */
bool drains_allow_fewer(const struct documents *docs, uint32_t peer_no, bool allow,
			struct err *err) MUST_CHECK;

/* Sets `allow_fewer` of the peers.  It reads the store only if one of them is draining. */
bool drains_load(const struct documents *docs, struct place_peer *peers, size_t n,
		 struct err *err) MUST_CHECK;
