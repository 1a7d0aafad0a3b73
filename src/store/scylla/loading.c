#include "store/scylla/loading.h"

#include "store/scylla/notes.h"

bool loading_set(struct cql *db, const char *keyspace, bool locked, struct err *err)
{
	return note_set(db, keyspace, NOTE_LOADING, locked, err);
}

bool loading_get(struct cql *db, const char *keyspace, bool *locked, struct err *err)
{
	int64_t note;
	const bool ok = note_get(db, keyspace, NOTE_LOADING, &note, err);

	*locked = note != 0;
	return ok;
}

bool loading_check_unlocked(struct cql *db, const char *keyspace, struct err *err)
{
	bool locked;

	if (!loading_get(db, keyspace, &locked, err))
		return false;
	return !locked ||
	       err_set(err, ERR_INVALID,
		       "keyspace %s is being restored; when the snapshots of all nodes are "
		       "loaded, run `pinfold store mark-restored`",
		       keyspace);
}
