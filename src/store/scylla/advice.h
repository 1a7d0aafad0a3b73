/*
 * advice.h -- settings of the database that the store works with but that put data at risk.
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
	size_t count;     /* of the nodes or tables that a warning is about, if it is about any */
};

/* Whether a write is on disk when a node acknowledges it: `commitlog_sync`.  Each member is a
 * warning if it has any node. */
struct durability {
	struct advice unsafe;
	struct advice unchecked; /* the node refused to say, or did not answer */
	struct advice down;      /* it has no connection, so it acknowledges nothing for now */
};

/* Asks each node that the session may use. */
struct durability advice_on_durability(struct cql *db, struct arena *mem);

/* What to change in the configuration of a node that is unsafe. */
const char *advice_sync_remedy(const struct cql *db);

/* Whether the cluster has a name by which the client can tell it from another. */
struct advice advice_on_cluster_name(struct cql *db, struct arena *mem);

/* Whether the keyspace has three replicas, if the cluster has the nodes for them. */
struct advice advice_on_replicas(struct cql *db, const char *keyspace, struct arena *mem);

/* Whether `tombstone_gc` fits the replication of the keyspace. */
struct advice advice_on_tombstone_gc(struct cql *db, const char *keyspace, struct arena *mem);

/* What to run so that the database drops the tombstones of a keyspace, as the end of "run ...". */
const char *advice_on_tombstones(struct cql *db, const char *keyspace, bool has_tablets,
				 struct arena *mem);

/* Logs the warnings about all settings, except about nodes that are down. */
void advice_log(struct cql *db, const char *keyspace);
