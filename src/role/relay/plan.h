/* plan.h -- whether a copy is one to relay, from where, and when again.  Pure. */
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

enum delivery_outcome {
	DELIVERY_LATER,
	DELIVERY_DONE,
	DELIVERY_INTERRUPTED, /* a fetch has released its node, and goes on as soon as it can */
	DELIVERY_YIELDED,     /* its thread to another owner */
	DELIVERY_PAUSED,      /* every gateway has asked for that */
	DELIVERY_HOPELESS,    /* the off-site copy is damaged */
	DELIVERY_UNNEEDED,    /* no copy waits, or there is no source of this kind */
};

struct delivery_result {
	enum delivery_outcome outcome;
	bool has_progress;
	int64_t pause_us; /* the shortest that a gateway has asked for; 0: none has */
};

struct relay_retry {
	unsigned attempts; /* since the last progress */
	unsigned yields;   /* likewise */
	int64_t delay_us;
};

#define RELAY_DELAY_MIN_US (10 * US_PER_S)

/* When a job runs again after this result, and what it then counts. */
struct relay_retry relay_retry_after(struct relay_retry before, struct delivery_result result);
