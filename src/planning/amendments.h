/* amendments.h -- the request records that a reconcile pass writes itself. */
#pragma once

#include "reconcile/reconcile.h"

/* The requests of a CID as they will be, and the records that make them so.  A request gets at most
 * one record in a pass, because all of them have the same version. */
struct amendments {
	struct slice cid;
	struct wanted_request *requests;
	size_t n_requests;
	struct fact *facts;
	size_t n_facts, facts_cap;
	uint64_t rev;
	struct arena *mem;
};

/* Whether request `i` has its record already. */
static inline bool amendments_touch(const struct amendments *a, size_t i)
{
	return a->requests[i].request->last_rev == a->rev;
}

/* Adds a revision or an end to request `i`, and returns that request for the caller to update. */
struct request *amendments_add(struct amendments *a, size_t i, struct fact fact);

/* Ends request `i`; `end` has the cause. */
void amendments_end(struct amendments *a, size_t i, struct fact end);

/* Adds a live request; `create` has its owner and id. */
void amendments_create(struct amendments *a, struct fact create,
		       const struct pin_settings *settings);
