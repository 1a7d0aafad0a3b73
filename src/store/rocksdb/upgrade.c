#include "store/rocksdb/upgrade.h"

#include "base/log.h"
#include "store/rocksdb/store_rocksdb.h"

/* The step that adds each table; 0 for the tables of format 1.  To add a table, raise
 * STORE_ROCKSDB_FORMAT and name the table here with that number. */
static const unsigned added_by[TABLE_COUNT] = {
	[TABLE_EVENT_LOG] = 2,
	[TABLE_DOCUMENTS] = 2,
};

static unsigned first_pending_step(const struct directory *dir)
{
	return dir->state == DIRECTORY_UPGRADING ? dir->format : dir->format + 1;
}

bool upgrade_find_absent(const struct directory *dir, struct database_settings *settings,
			 struct err *err)
{
	unsigned pending = first_pending_step(dir);
	bool exists[TABLE_COUNT] = { false };

	if (pending <= STORE_ROCKSDB_FORMAT && !database_list_tables(settings, exists, err))
		return false;
	for (int t = 0; t < TABLE_COUNT; t++)
		settings->absent[t] = added_by[t] >= pending && !exists[t];
	return true;
}

static bool run_step(unsigned step, struct directory *dir, struct database_settings *settings,
		     struct database *db, struct err *err)
{
	if (!directory_set_format(dir, step, DIRECTORY_UPGRADING, err))
		return false;
	for (int t = 0; t < TABLE_COUNT; t++) {
		if (added_by[t] != step || !settings->absent[t])
			continue;
		if (!database_add_table(db, (enum table)t, err))
			return false;
		settings->absent[t] = false;
	}
	return directory_set_format(dir, step, DIRECTORY_READY, err);
}

bool upgrade_run(struct directory *dir, struct database_settings *settings, struct database *db,
		 struct err *err)
{
	for (unsigned step = first_pending_step(dir); step <= STORE_ROCKSDB_FORMAT; step++) {
		if (!run_step(step, dir, settings, db, err))
			return err_wrap(err, "cannot upgrade %s to format %u", dir->path, step);
		log_info("upgraded the store in %s to format %u; older versions cannot open it",
			 dir->path, step);
	}
	return true;
}
