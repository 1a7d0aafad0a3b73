/* dag_path.h -- a path below the root of a DAG, which cannot lead out of it.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

#define DAG_PATH_MAX 4096 /* bytes */

/* Gives the decoded `text` without empty segments, as "" or "/a/b" with a NUL, in `mem`.  ERR_INVALID
 * for the segments "." and "..", which Kubo would apply to the root's own name. */
bool dag_path_clean(struct slice text, struct arena *mem, struct slice *out,
		    struct err *err) MUST_CHECK;
