/* resolver.h -- chooses the nodes that resolve followed names. */
#pragma once

#include <stdatomic.h>

#include "nodes/nodes.h"
#include "service/follows/visit.h"

struct name_resolver { /* for any thread */
	struct documents docs;
	struct nodes *nodes;
	int64_t timeout_us; /* for one name, on all nodes together */
	const atomic_bool *stopping;
	atomic_uint turn; /* each lookup starts at the next node */
};

/* A follow_resolver.  If a node fails, it asks up to two others. */
bool name_resolver_resolve(void *resolver, const struct ipns_name *name, struct arena *mem,
			   struct resolution *out, struct err *err) MUST_CHECK;

/* A follow_measurer.  It asks one node, for at most half of `timeout_us`. */
uint64_t name_resolver_measure(void *resolver, const struct cid *root);

/* The same nodes, for sites. */
struct site_network name_resolver_network(struct name_resolver *resolver);
