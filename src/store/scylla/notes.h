/*
 * notes.h -- numbers that describe a keyspace.  Each is the `version` column of a row of
 * schema_version; row 1 is the schema version itself (tables.h).
 */
#pragma once

#include "cql/cql.h"

enum note {
	/* Always the schema version.  Programs of schemas 5 to 8 accept a newer keyspace unless this says so. */
	NOTE_COMPATIBLE_FROM = 2,
	NOTE_DENY_LIST_USED = 3, /* 1 once deny_list may have rows; never reset */
	NOTE_LOADING = 5,        /* 1 while a snapshot is loaded: loading.h */
	/* The progress of the upgrade from schema 4. */
	NOTE_UPGRADE_SOURCE = 4,     /* identifies the state of the old tables */
	NOTE_UPGRADE_COPIED = 100,   /* plus the table: the token up to which it is copied */
	NOTE_UPGRADE_VERIFIED = 200, /* plus the table: 1 when it is verified */
	NOTE_PROBED = 1000,          /* and the next few: never written, read by quorum_probe.h */
};

/* The query for one note; %s is the keyspace. */
#define NOTE_SELECT "SELECT version, writetime(version) FROM %s.schema_version WHERE id = ?"

/* Reads a note; *value is 0 if it was never written. */
bool note_get(struct cql *db, const char *keyspace, unsigned note, int64_t *value,
	      struct err *err) MUST_CHECK;

/* Writes a note. */
bool note_set(struct cql *db, const char *keyspace, unsigned note, int64_t value,
	      struct err *err) MUST_CHECK;
