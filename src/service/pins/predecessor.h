/* predecessor.h -- a new version prefers the nodes of the one before it, which have most of its blocks. */
#pragma once

#include "model/pin_options.h"
#include "store/store.h"

/* Sets ask->predecessor_nodes to the nodes of `old`, in `mem`, unless it is set or both have one CID.  `old` may be NULL. */
bool predecessor_prefer_nodes(struct store *store, const struct owner_pin *old, struct pin_ask *ask,
			      struct arena *mem, struct err *err) MUST_CHECK;
