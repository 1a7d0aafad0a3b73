#include "store/scylla/notes.h"

#include "store/scylla/raw.h"

bool note_get(struct cql *db, const char *keyspace, unsigned note, int64_t *value, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice cell;
	VALUES v = { .n = 1 };

	*value = 0;
	cql_put_int(&v.bytes, (int32_t)note);
	if (!raw_run(db, (struct cql_call){ 0 }, &v, mem, &rows, err,
		     "SELECT version FROM %s.schema_version WHERE id = ?", keyspace))
		return false;
	return !cql_next_row(&rows, &cell, 1) || cql_get_int(cell, value) ||
	       err_set(err, ERR_CORRUPT, "%s.schema_version is malformed", keyspace);
}

bool note_set(struct cql *db, const char *keyspace, unsigned note, int64_t value, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	VALUES v = { .n = 2 };
	int64_t stored;

	cql_put_bigint(&v.bytes, value);
	cql_put_int(&v.bytes, (int32_t)note);
	if (!raw_run(db, (struct cql_call){ 0 }, &v, mem, NULL, err,
		     "UPDATE %s.schema_version SET version = ? WHERE id = ?", keyspace))
		return false;
	/* Read it back: the database acknowledges a write that loses to a later timestamp. */
	return note_get(db, keyspace, note, &stored, err) &&
	       (stored == value ||
		err_set(err, ERR_UNAVAILABLE,
			"cannot change %s.schema_version: its last write is dated later than this "
			"machine's clock; check the clocks and try again",
			keyspace));
}
