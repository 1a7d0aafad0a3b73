#include "store/scylla/notes.h"

#include "base/clock.h"
#include "store/scylla/raw.h"

struct stored_note { /* zeros if it was never written */
	int64_t value;
	int64_t written_us;
};

static bool read_note(struct cql *db, const char *keyspace, unsigned note, struct stored_note *out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice cells[2];
	VALUES v = { .n = 1 };

	*out = (struct stored_note){ 0 };
	cql_put_int(&v.bytes, (int32_t)note);
	if (!raw_run(db, (struct cql_call){ 0 }, &v, mem, &rows, err, NOTE_SELECT, keyspace))
		return false;
	return !cql_next_row(&rows, cells, 2) ||
	       (cql_get_int(cells[0], &out->value) && cql_get_int(cells[1], &out->written_us)) ||
	       err_set(err, ERR_CORRUPT, "%s.schema_version is malformed", keyspace);
}

bool note_get(struct cql *db, const char *keyspace, unsigned note, int64_t *value, struct err *err)
{
	struct stored_note stored;
	bool ok = read_note(db, keyspace, note, &stored, err);

	*value = stored.value;
	return ok;
}

/* The database acknowledges a write that loses to a later timestamp.  So the write is dated after
 * the one that it replaces, which may come from a clock that was ahead, and is then read back. */
bool note_set(struct cql *db, const char *keyspace, unsigned note, int64_t value, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_call call = { 0 };
	struct stored_note stored;
	struct clock clock;
	VALUES v = { .n = 2 };

	if (!read_note(db, keyspace, note, &stored, err))
		return false;
	clock_init_system(&clock);
	if (stored.written_us >= clock_wall_us(&clock) && stored.written_us < INT64_MAX)
		call.timestamp_us = stored.written_us + 1;
	cql_put_bigint(&v.bytes, value);
	cql_put_int(&v.bytes, (int32_t)note);
	if (!raw_run(db, call, &v, mem, NULL, err,
		     "UPDATE %s.schema_version SET version = ? WHERE id = ?", keyspace) ||
	    !read_note(db, keyspace, note, &stored, err))
		return false;
	return stored.value == value ||
	       err_set(err, ERR_UNAVAILABLE,
		       "cannot change row %u of %s.schema_version: another process changed it at "
		       "the "
		       "same time, or it was deleted with a timestamp in the future",
		       note, keyspace);
}
