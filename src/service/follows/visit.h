/*
 * visit.h -- brings one follow up to date.
 *
 * A visit takes the lease and then:
 *	1. reads the states of the versions' pins;
 *	2. pins a target that an interrupted visit left behind;
 *	3. resolves the name if a check is due, stores a new target, and pins it;
 *	4. lists the newest pinned version under the name;
 *	5. removes surplus versions, unless the store was restored (rule R13);
 *	6. sends follow.failed if the follow has begun to fail.
 * The target is stored before its pin is made, and the pin has an idempotency key, so a crash between
 * any two steps neither loses a pin nor makes a second one.  Nothing happens while the clock is in
 * doubt.  For a site, site_upkeep.h takes the place of steps 3 and 4.
 */
#pragma once

#include "base/metrics.h"
#include "service/follows/author.h"
#include "service/follows/follows.h"
#include "service/follows/site_upkeep.h"

struct resolution {
	struct follow_target target;
	const char *error;  /* for the owner; NULL: `target` is valid */
	const char *detail; /* for operators; may be NULL */
	bool refused;       /* the error is a refusal, not a failure */
};

/* Resolves a name.  It fails only for a fault of this server, or with ERR_CANCELED. */
typedef bool follow_resolver(void *ctx, const struct ipns_name *name, struct arena *mem,
			     struct resolution *out, struct err *err);

/* The size that the root block claims for its DAG, or 0 if that cannot be told. */
typedef uint64_t follow_measurer(void *ctx, const struct cid *root);

struct follow_visitor { /* what it points to outlives the visits */
	struct documents docs;
	struct pins *pins;
	struct access *access;
	struct audit *audit;
	struct metrics *metrics; /* may be NULL */
	int64_t min_interval_us, lease_us;
	follow_resolver *resolve;
	follow_measurer *measure;
	void *ctx;
	struct site_network network;
};

/* Does nothing unless the follow is due.  *next_at is the time of its next visit, or 0 if this server
 * has not scheduled one. */
bool follow_visit(const struct follow_visitor *visitor, struct follow_ref ref, int64_t *next_at,
		  struct err *err) MUST_CHECK;
