/* clones.h -- keeps `peer add` from taking a clone for a known node's new address. */
#pragma once

#include "nodes/nodes.h"
#include "service/documents.h"

/* `node` has answered with `peer_id`.  ERR_INVALID if that is a member's, and its pins show that it is
 * another repository. */
bool clone_refuse(const struct documents *docs, struct nodes *nodes, const struct kubo_node *node,
		  struct slice peer_id, struct arena *mem, struct err *err) MUST_CHECK;
