/* plan.h -- whether a copy is one to relay, and from where.  Pure. */
#pragma once

#include "role/relay/gateways.h"
#include "store/store.h"

struct relay_plan {
	uint32_t *sources; /* the peers with a whole copy */
	size_t n_sources;
	const struct copy *copy; /* NULL: it does not wait, and there are no sources */
};

/* A copy is relayed while it is wanted and its node waits for blocks, and for no other reason. */
struct relay_plan relay_plan(const struct cid_view *view, uint32_t target, struct arena *mem);

#define RELAY_GATEWAYS_MAX 40 /* of owners, for one CID */

struct relay_demand { /* of the requests for a CID that may cause a fetch */
	struct slice_list owners;
	struct gateway gateways[RELAY_GATEWAYS_MAX];
	size_t n_gateways;
	bool has_entry, has_tenant;
	uint64_t last_rev;
};

/* Adds a request.  Those of one owner follow each other. */
void relay_demand_add(struct relay_demand *demand, const struct request *request, size_t n_requests,
		      struct arena *mem);

/* The demand of all requests in a view. */
struct relay_demand relay_demand_of(const struct cid_view *view, struct arena *mem);

/* Whether two demands name the same gateways. */
bool relay_same_gateways(const struct relay_demand *a, const struct relay_demand *b);
