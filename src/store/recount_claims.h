/*
 * recount_claims.h -- which owners are being recounted, and which are due for it.  Clusters only.
 *
 * A claim is a row of job_cursor in a slot that the owner's name selects.  It keeps other counters away,
 * and tells all writers to set aside the changes from one version on (shares.h).  A mark is a document
 * that asks for a recount.  Any thread.
 */
#pragma once

#include "store/store.h"

#define CLAIM_SLOTS     1024
#define CLAIM_FROM_UNIT US_PER_S
#define CLAIMS_CACHE_US (5 * US_PER_S) /* how old a writer's list of claims may be */
#define TOTALS_WRITE_US (5 * US_PER_S) /* a writer that takes longer asks for a recount */

struct recount_claim {
	uint32_t slot;
	struct slice owner;
	uint64_t from; /* the lowest version that is set aside; a multiple of CLAIM_FROM_UNIT */
	uint64_t beat; /* grows with each renewal */
	bool ending;   /* nothing is set aside any more, but some writers may not know that yet */
};

struct recount_claims {
	const struct recount_claim *at; /* sorted by slot */
	size_t n;
};

/* The slot of an owner's claims. */
uint32_t claim_slot(const struct store *store, struct slice owner);

/* Whether a slot belongs to one of `shards`, whose owner looks after it. */
static inline bool slot_is_in(uint32_t slot, uint64_t shards)
{
	return shards >> slot % SHARDS & 1;
}

/* The claim in a slot, or NULL. */
const struct recount_claim *claims_find(struct recount_claims claims, uint32_t slot);

/* Reads all claims. */
bool claims_read(struct store *store, struct arena *mem, struct recount_claims *out,
		 struct err *err) MUST_CHECK;

/* The claims as of at most CLAIMS_CACHE_US ago.  An embedded store has none. */
bool claims_recent(struct store *store, struct arena *mem, struct recount_claims *out,
		   struct err *err) MUST_CHECK;

/* Replaces `was` by `is`; either may be NULL.  *done is false if the slot held something else. */
bool claim_swap(struct store *store, const struct recount_claim *was,
		const struct recount_claim *is, bool *done, struct err *err) MUST_CHECK;

/* Asks for a recount of each of `n` distinct owners.  Does nothing where claims cannot be used. */
bool recount_mark(struct store *store, const struct slice *owners, size_t n,
		  struct err *err) MUST_CHECK;

/* Removes an owner's mark, if it has one. */
bool recount_unmark(struct store *store, struct slice owner, struct err *err) MUST_CHECK;

/* Up to `limit` marked owners whose names follow `after` (empty: from the first). */
bool recount_marked(struct store *store, struct slice after, size_t limit, struct arena *mem,
		    struct slice_list *out, struct err *err) MUST_CHECK;
