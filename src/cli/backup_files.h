/* backup_files.h -- what `store backup` and `store restore` both do with the files of a backup. */
#pragma once

#include <glob.h>

#include "cli/command.h"

/* The backups that --keep has written into `parent`, oldest first.  False if there is none. */
bool backup_find_series(const char *parent, struct arena *mem, glob_t *found);

/* Opens the store in `dir` and reads all of it. */
bool backup_read_whole(const char *dir, struct err *err) MUST_CHECK;

/* Prints the paths if --json is given.  `old_store` may be NULL. */
void backup_print_result(const struct invocation *in, const char *store, const char *backup,
			 const char *old_store);

/* The current time, for a file name. */
const char *backup_time_stamp(struct arena *mem);
