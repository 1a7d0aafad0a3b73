/*
 * loading.h -- the lock on a keyspace into which a snapshot is being loaded.
 *
 * The first process that opens an empty store writes its cluster key.  That write is newer than the
 * snapshot's key and would replace it, so that no restored CID could be found.  A server that opens
 * a store with only some tables loaded would act on the rows that are missing.  The lock is a note
 * (notes.h), which a snapshot cannot clear, because all its writes are older.
 */
#pragma once

#include "cql/cql.h"

/* Sets or clears the lock.  The table schema_version must exist. */
bool loading_set(struct cql *db, const char *keyspace, bool locked, struct err *err) MUST_CHECK;

/* Reads whether it is set. */
bool loading_get(struct cql *db, const char *keyspace, bool *locked, struct err *err) MUST_CHECK;

/* Fails with ERR_INVALID while it is set. */
bool loading_check_unlocked(struct cql *db, const char *keyspace, struct err *err) MUST_CHECK;
