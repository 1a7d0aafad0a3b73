/*
 * upgrade.h -- brings a keyspace to the newest schema version.
 *
 * No process may use the keyspace meanwhile.  From version 5 on, an upgrade adds tables and columns,
 * revokes the leases that were not released, and sets the version.  From version 4 every row moves.
 * That upgrade:
 *
 *	1. creates the new tables beside the old ones and takes the old `server` lease,
 *	2. gives large owners their stripes,
 *	3. copies each table with its write times, and stores its position after every page,
 *	4. compares a checksum of each old and new table,
 *	5. drops the old `leases` table, so that an old standby exits and no old process starts,
 *	6. sets the version.
 *
 * Until step 5 the old program still works.  If it was used in between, the copy starts again.
 */
#pragma once

#include "cql/cql.h"

struct upgrade_progress {
	const char *table;
	bool verifying; /* else copying */
	uint64_t rows;  /* in this run */
	double share;   /* of the table's tokens, 0 to 1 */
	bool done;      /* with this table */
};

struct upgrade_options {
	const char *keyspace;
	enum cql_consistency serial;
	int64_t lease_us;     /* of the `server` lease */
	uint64_t stripe_pins; /* an owner gets a stripe for this many pins */
	bool assume_stopped; /* ignore instance leases, which outlive a killed process by an hour */
	bool accepts_lost_writes; /* see preflight.h */
	void (*progress)(void *ctx, const struct upgrade_progress *progress);
	void *ctx;
};

/* Safe to repeat after any failure.  ERR_UNAVAILABLE: a process is using the keyspace.
 * ERR_INVALID: the version cannot be upgraded.  ERR_CORRUPT: the copy differs from the original. */
bool upgrade_keyspace(struct cql *db, const struct upgrade_options *options,
		      struct err *err) MUST_CHECK;

/* Counts the tables of version 4 that are left, and with `drop` drops them.  Call it only on a
 * keyspace that has been upgraded. */
bool upgrade_old_tables(struct cql *db, const char *keyspace, bool drop, unsigned *n,
			struct err *err) MUST_CHECK;
