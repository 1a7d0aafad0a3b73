/* among.h -- reads rows of several partitions with one statement, which unlike a range read does not wait
 * for a replica that has stopped answering. */
#pragma once

#include "store/scylla/reading.h"

#define AMONG_MAX 100 /* ScyllaDB's limit for the partition keys of a statement */

/* Gives the rows of the partitions of query->among, in any order. */
bool among_read(struct reading_source *source, const struct store_reading *what,
		struct err *err) MUST_CHECK;
