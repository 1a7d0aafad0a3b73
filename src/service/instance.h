/*
 * instance.h -- the number that tells a process from all others on a store.
 *
 * Versions and the ids of requests hold it, so that no two processes ever make the same one
 * (model/version.h, model/ulid.h).  Who has a store for himself is number 0.  In a cluster each
 * process leases one of 1,000 from the store and prolongs the lease while it lives.
 *
 * A lease is long beside what clocks of machines differ by: nobody may take a number for free
 * because his clock is ahead.  So the number of a process that was killed is free again after an
 * hour; one that ends in order gives it back.
 */
#pragma once

#include "base/rand.h"
#include "store/store.h"

#define INSTANCE_LEASE_US US_PER_H
#define INSTANCE_RENEW_US US_PER_MIN /* how often to call instance_renew() */

struct instance {
	unsigned no;     /* for store_options.instance */
	char holder[33]; /* random hex digits */
	uint64_t epoch;  /* of the lease */
};

/* Leases the lowest number that is free.  `store` may be a handle with any number, since leases
 * have no versions.  ERR_EXHAUSTED: none is. */
bool instance_take(struct store *store, struct rand *rand, struct instance *out,
		   struct err *err) MUST_CHECK;

/* *held false: another process has the number by now, or had it, and this one must write nothing any
 * more. */
bool instance_renew(struct store *store, const struct instance *instance, bool *held,
		    struct err *err) MUST_CHECK;

/* Another may have it at once. */
bool instance_give_back(struct store *store, const struct instance *instance,
			struct err *err) MUST_CHECK;
