/* plan.h -- whether a copy is one to relay, and from which nodes.  Pure. */
#pragma once

#include "store/store.h"

struct relay_plan {
	uint32_t *sources; /* the peers with a whole copy */
	size_t n_sources;  /* 0: there is nothing to relay */
	bool only_root;
};

/* A copy is relayed while it is wanted and its node waits for blocks, and for no other reason. */
struct relay_plan relay_plan(const struct cid_view *view, uint32_t target, struct arena *mem);
