/* garbage.h -- estimates what a garbage collection would free on a node. */
#pragma once

#include "nodes/nodes.h"
#include "service/leftovers.h"

/* From what owners have left and from the node's last inventory check, in `mem`.  `leftovers` and `nodes`
 * may be NULL. */
bool garbage_estimate(struct leftovers *leftovers, struct nodes *nodes, const struct peer_row *peer,
		      struct arena *mem, struct garbage *out, struct err *err) MUST_CHECK;
