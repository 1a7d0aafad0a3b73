/*
 * tables.h -- the tables of a keyspace: which version they are, and making or changing them.
 *
 * The table schema_version has one row.  Whoever wants to make tables writes himself there by
 * compare and set, and the others wait for him: Cassandra may take tables that two make at once for
 * different ones.  Each statement can be repeated, so who dies in between is followed by another.
 *
 * schema.h and layout.h describe the tables.  A program works only with a keyspace of its own version.
 * A new table or value column, or rows that the previous version would misread, make the next version.
 * upgrade.h adds what an older keyspace lacks.  Another key or placement needs a copy of the rows.
 */
#pragma once

#include "base/buf.h"
#include "cql/cql.h"
#include "store/schema.h"

/* What this program makes and works with.  It has a file of its own, so that a test can be the
 * program after this one. */
extern const int tables_newest;

/* The first version that can be upgraded, by a copy. */
#define TABLES_OLDEST 4

/* How long what was taken off a queue stays there as a mark. */
#define TABLES_QUEUE_GRACE_S 3600

/* Whether a table is such a queue. */
bool tables_is_queue(enum table table);

/* 0: there are none, or nobody has finished making them. */
bool tables_version(struct cql *db, const char *keyspace, int64_t *version,
		    struct err *err) MUST_CHECK;

/* ERR_INVALID: some are missing, or they are of another version. */
bool tables_find(struct cql *db, const char *keyspace, struct err *err) MUST_CHECK;

/* Makes the keyspace, with `replication` as CREATE KEYSPACE has it, and the tables where they are
 * missing.  ERR_INVALID: they are of another version.  Waits for others who are at it;
 * ERR_UNAVAILABLE: for long; ERR_CANCELED: `stop` (may be NULL) has said so. */
bool tables_make(struct cql *db, const char *keyspace, const char *replication, bool (*stop)(void),
		 struct err *err) MUST_CHECK;

/* As tables_make(), and finishes a keyspace in which a statement of tables_print() has failed. */
bool tables_apply(struct cql *db, const char *keyspace, const char *replication,
		  struct err *err) MUST_CHECK;

/* As tables_apply(), but first sets the lock of loading.h.  ERR_INVALID: the keyspace has tables
 * and is not locked, so it may be in use. */
bool tables_apply_locked(struct cql *db, const char *keyspace, const char *replication,
			 struct err *err) MUST_CHECK;

/* Adds the tables and columns that a keyspace of `version` lacks, and keeps that version.  The tables
 * of TABLES_OLDEST have other names, and stay beside the new ones. */
bool tables_stage(struct cql *db, const char *keyspace, int64_t version,
		  struct err *err) MUST_CHECK;
/* Gives a keyspace of `version` the newest version, once it is staged and no process uses it. */
bool tables_switch(struct cql *db, const char *keyspace, int64_t version,
		   struct err *err) MUST_CHECK;

/* The names of a table's columns, one in each row; no rows if the table does not exist. */
bool tables_columns(struct cql *db, const char *keyspace, const char *table, struct arena *mem,
		    struct cql_rows *names, struct err *err) MUST_CHECK;
/* Whether those rows have this name. */
bool tables_has_column(struct cql_rows names, const char *column);

enum tables_dialect { DIALECT_SCYLLA, DIALECT_CASSANDRA, DIALECT_CASSANDRA_4 };

/* What tables_make() does as statements for people to read or to run by themselves, each table with
 * the reason for its options. */
void tables_print(const char *keyspace, const char *replication, enum tables_dialect dialect,
		  struct buf *out);
