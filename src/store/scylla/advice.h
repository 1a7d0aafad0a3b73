/*
 * advice.h -- settings of the database that the store works with but that put data at risk.
 *
 * Each function asks one node, and assumes that the others are configured alike.
 */
#pragma once

#include "cql/cql.h"

enum advice_level {
	ADVICE_FINE,
	ADVICE_UNKNOWN, /* the database does not say, or the user may not ask */
	ADVICE_WARNING,
};

struct advice {
	enum advice_level level;
	const char *text; /* what was found, and for a warning what to do; lives in the arena */
};

/* Whether a write is on disk when the database acknowledges it: `commitlog_sync`. */
struct advice advice_on_durability(struct cql *db, struct arena *mem);

/* Whether the cluster has a name by which the client can tell it from another. */
struct advice advice_on_cluster_name(struct cql *db, struct arena *mem);

/* Logs the warnings of both. */
void advice_log(struct cql *db);
