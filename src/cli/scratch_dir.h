/* scratch_dir.h -- a private directory for a temporary copy of a store, which holds secrets. */
#pragma once

#include <stdio.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/err.h"

struct scratch_dir {
	const char *path;
	pid_t cleaner; /* removes the directory if this process is killed; 0 if there is no shell */
	int lifeline;  /* the pipe whose end the cleaner waits for */
};

/* Creates it in TMPDIR, by default /var/tmp. */
bool scratch_dir_make(struct arena *mem, struct scratch_dir *out, struct err *err) MUST_CHECK;

/* Removes the directory and the files in it. */
void scratch_dir_remove(const struct scratch_dir *dir);

/* Opens a temporary file without a name in the same place, for writing and reading. */
bool scratch_file_open(struct arena *mem, FILE **out, struct err *err) MUST_CHECK;

/* Adds the remedy if the error is a lack of space.  Returns false. */
bool scratch_dir_explain(struct err *err);
