#include "cli/backup_files.h"

#include <time.h>

#include "base/dir.h"
#include "cli/client.h"
#include "cli/offline.h"

#define DIGITS_2 "[0-9][0-9]"
#define DATED                                                                         \
	"pinfold-" DIGITS_2 DIGITS_2 DIGITS_2 "-" DIGITS_2 DIGITS_2 DIGITS_2 DIGITS_2 \
	"T" DIGITS_2 DIGITS_2 DIGITS_2 "Z"

bool backup_find_series(const char *parent, struct arena *mem, glob_t *found)
{
	CLEANUP(buf_free) struct buf pattern = { 0 };

	for (const char *c = parent; *c; c++)
		buf_printf(&pattern, *c == '/' ? "%c" : "\\%c", *c);
	return glob(arena_printf(mem, "%.*s/" DATED, SLICE_FMT(buf_slice(&pattern))), GLOB_ONLYDIR,
		    NULL, found) == 0;
}

bool backup_read_whole(const char *dir, struct err *err)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	struct store_check found;
	char first[240];

	return offline_open(dir, OFFLINE_READ, &o, err) &&
	       store_check(o.store, false, NULL, NULL, &found, first, err);
}

void backup_print_result(const struct invocation *in, const char *store, const char *backup,
			 const char *old_store)
{
	const bool is_path = strcmp(backup, "-") != 0 && !is_given(in, "from-offsite");
	CLEANUP(json)
	json_t *result = json_pack("{so so so*}", "store", path_json(store), "backup",
				   path_json(is_path ? dir_absolute(backup, in->mem) : backup),
				   "old_store", path_json(old_store));

	if (is_given(in, "json"))
		print_json(result);
}

const char *backup_time_stamp(struct arena *mem)
{
	const time_t now = time(NULL);
	char stamp[32] = "";
	struct tm tm;

	(void)strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
	return arena_printf(mem, "%s", stamp);
}
