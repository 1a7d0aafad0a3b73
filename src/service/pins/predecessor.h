/* predecessor.h -- a new version prefers the nodes of the one before it, which have most of its blocks. */
#pragma once

#include "model/pin_options.h"
#include "store/store.h"

/* Makes the nodes of `old` the allocations of `ask`, in `mem`, unless it names some or is for the same CID.
 * `old` may be NULL. */
bool predecessor_prefer_nodes(struct store *store, const struct owner_pin *old, struct pin_ask *ask,
			      struct arena *mem, struct err *err) MUST_CHECK;
