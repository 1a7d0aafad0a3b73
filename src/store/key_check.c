#include "store/key_check.h"

#define SAMPLE_ROWS 1000

bool store_check_key(struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void **rows;
	size_t n;

	if (!store_readable_rows(store, TABLE_PINS_BY_CID, NULL, SAMPLE_ROWS, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct fact_row *row = rows[i];

		if (row->bucket != store_bucket(store, row->fact.cid))
			return err_set(
				err, ERR_CORRUPT,
				"the pins do not match the store's cluster_key, because Pinfold "
				"opened this keyspace before the snapshot was loaded; drop it, and "
				"restore again with `pinfold schema apply --for-restore`");
	}
	return true;
}
