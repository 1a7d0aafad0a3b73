/*
 * writer.h -- turns a batch of migrated pins into requests, or compares it with the store.
 *
 * A migrated pin is identified by its owner, CID, source and id at the source.  Importing it again
 * changes nothing unless the source has changed it.  That is how an interrupted migration resumes.  A
 * changed pin replaces the earlier request, and keeps every setting that the source has not changed.
 * The deny list applies; quotas do not.
 *
 * A pin with an `original` keeps its id, times and copies instead, and a later revision of it is
 * added to the same request.  It may be a replaced request, whose replacement must have been written before.
 */
#pragma once

#include "interop/import_pin.h"
#include "store/store.h"

enum migrate_outcome {
	MIGRATE_MISSING,
	MIGRATE_DIFFERENT, /* `detail` names the fields */
	MIGRATE_SAME,
	MIGRATE_EXPIRED, /* at the source; not imported */
	MIGRATE_REFUSED, /* `detail` says why */
};

/* NULL for a number that is no outcome. */
const char *migrate_outcome_name(unsigned outcome);

struct migrate_item {
	struct import_pin in;
	bool gateway_off; /* its owner's default, for a pin that is new here */

	/* What the store had before any write. */
	enum migrate_outcome outcome;
	const char *detail;
	struct ulid id; /* of the request, if the outcome is SAME or DIFFERENT */

	struct imported source, written; /* private */
};

static inline bool migrate_needs_write(const struct migrate_item *item)
{
	return item->outcome == MIGRATE_MISSING || item->outcome == MIGRATE_DIFFERENT;
}

/* Asks the gate whether a valid CID may be imported.  *refusal is NULL if so, and else the reason. */
bool migrate_admit(struct store *store, struct slice cid, struct arena *mem, const char **refusal,
		   struct err *err) MUST_CHECK;

/* Validates the items and sets their outcomes.  Items that are already refused are skipped. */
bool migrate_compare(struct store *store, int64_t now_us, struct migrate_item *items, size_t n,
		     struct arena *mem, struct err *err) MUST_CHECK;

/* Writes the compared items that need it.  Durable when it returns. */
bool migrate_write(struct store *store, struct migrate_item *items, size_t n, struct arena *mem,
		   struct err *err) MUST_CHECK;
