/*
 * entries.h -- creates, changes and ends the entries of lost+found in a reconcile pass (rule R17).
 *
 * An entry is written together with the report that calls for it, so a pin that the store knows of is
 * never without one.
 */
#pragma once

#include "planning/amendments.h"
#include "service/documents.h"
#include "service/holds.h"

struct entry_keeper { /* of one replanner; zero but for `docs` at first */
	struct documents docs;
	bool knows_owner; /* clear it to have the next three read again */
	int64_t ttl_us, ttl_set_at;
	bool has_owner;
	int64_t log_at; /* mono; the next log line */
};

struct entries_view {
	const struct copy *copies;
	size_t n_copies;
	const struct place_peer *peers;
	size_t n_peers;
	const struct holds *holds;
	int64_t now_us;
};

/* Adds what is due for the entries of one CID.  With `dry_run` it writes and logs nothing itself. */
bool entries_amend(struct entry_keeper *keeper, const struct entries_view *view, bool dry_run,
		   struct amendments *a, struct err *err) MUST_CHECK;
