/*
 * adoption.h -- ownership of Kubo pins that another system made.
 *
 * A migrated request records the names of the Kubo pins that it took over (struct pin_migration).
 * The pins themselves are not renamed, because adding a pin again can drop it.  The previous system
 * may still rely on them, so no copy of such a CID is unpinned until the operator has finished the
 * migration.  The setting "migration.finished" counts how often that was done.
 */
#pragma once

#include "store/store.h"

/* The reason in the end record of a request that a repeated migration replaced.  Such a request
 * owns nothing: the latest migration decides. */
#define ADOPTION_SUPERSEDED "migrated again"

/* How often adoption_finish() has been called on this store. */
bool adoption_finished(struct store *store, uint64_t *count, struct err *err) MUST_CHECK;

struct migrations {
	uint64_t begun, finished; /* one is under way while the first is greater */
};

/* Reads both counts. */
bool adoption_migrations(struct store *store, struct migrations *out, struct err *err) MUST_CHECK;

/* Notes that a migration takes Kubo pins over, after so many have been `finished`. */
bool adoption_begin(struct store *store, uint64_t finished, struct err *err) MUST_CHECK;

/* Finishes all migrations so far.  Durable when it returns. */
bool adoption_finish(struct store *store, struct err *err) MUST_CHECK;

/* Whether any request, live or ended, owns that node's pin of this CID, which is called `name`. */
bool adoption_owns(const struct cid_view *view, struct slice peer_id, struct slice name,
		   struct arena *mem);

/* Whether the request owns a Kubo pin on any node. */
bool adoption_takes_pins(const struct request *request, struct arena *mem);

/* Whether the CID belongs to a migration that is not among the `finished` ones. */
bool adoption_is_pending(const struct cid_view *view, uint64_t finished, struct arena *mem);

/* Whether the records of an ended request must be kept because it owns a pin that still exists. */
bool adoption_needs_request(const struct cid_view *view, const struct request *request,
			    struct arena *mem);

struct kept_copies {
	unsigned foreign; /* adopted pins that Pinfold does not own and never removes */
	unsigned pending; /* removed when the migration is finished */
};

/* The copies that stay in Kubo although no request for the CID is live.  All zero if one is. */
bool adoption_kept_copies(struct store *store, struct slice cid, struct kept_copies *out,
			  struct err *err) MUST_CHECK;
