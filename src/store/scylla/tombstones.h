/*
 * tombstones.h -- replaces many row tombstones with a few that cover them.
 *
 * Readers must skip row tombstones for ten days, and Cassandra fails a read that meets 100,000.
 * Row tombstones under a newer range or partition tombstone cost nothing.  So for one in 256 purged
 * revisions, which is often where many are purged and rarely elsewhere:
 *
 *	- the gaps between the remaining requests of its CID are deleted as ranges, and
 *	- its partitions of owner_pins and tags_index are deleted whole if they are empty.
 *
 * What remains is read from all replicas, and the deletion is dated an hour back, so it hides
 * neither an acknowledged nor a concurrent write.  It is skipped while a replica is down.
 */
#pragma once

#include "store/scylla/statements.h"
#include "store/store_ops.h"

#define TOMBSTONES_RECENT 256

struct tombstones { /* any thread */
	struct statements *statements;
	_Atomic uint64_t recent[TOMBSTONES_RECENT]; /* partitions that were just handled; zeros */
};

/* Call it after these writes have succeeded.  A failure loses nothing and is only logged. */
void tombstones_cover(struct tombstones *t, const struct store_write *writes, size_t n);

/* Deletes the gaps between the requests of the CID of `purged`, dated `at_us`. */
bool tombstones_cover_cid(struct statements *s, const struct fact_row *purged, int64_t at_us,
			  struct arena *mem, struct err *err) MUST_CHECK;
