/* classify.h -- what Kubo's error texts mean, beyond kubo_classify().  They are matched nowhere else.
 * Pure. */
#pragma once

#include "base/err.h"
#include "base/slice.h"

/* The words of `message` that decide its outcome, in static storage; NULL if none are known.  Any
 * excerpt of the message that contains them has the same outcome. */
const char *classify_deciding_words(struct slice message);

/* Whether a call's error says that a path does not exist, and not that a block is missing. */
bool kubo_path_is_absent(const struct err *err);

/* Whether it says that the IPNS name or domain itself has no value. */
bool kubo_name_is_unresolved(const struct err *err);

/* Whether dag/stat has walked the whole DAG and then failed, as it does for a DAG of 0 bytes. */
bool kubo_dag_is_empty(const struct err *err);
