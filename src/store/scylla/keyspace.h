/*
 * keyspace.h -- the replication of a keyspace: chooses it for a new one, and reads it back.
 */
#pragma once

#include "base/buf.h"
#include "cql/cql.h"
#include "cql/ring.h"

/* The default of store.scylla.replication. */
#define KEYSPACE_REPLICATION "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
#define KEYSPACE_REPLICAS    3 /* of that default */
#define KEYSPACE_NO_TABLETS  " AND tablets = {'enabled': false}"

/* How many nodes have joined the cluster, including those that are down. */
bool keyspace_count_nodes(struct cql *db, unsigned *nodes, struct err *err) MUST_CHECK;

/* Appends `wanted`, adapted so that the store works on this cluster, and logs each change.  The
 * default replication factor is lowered to the number of nodes.  Tablets are turned off where
 * ScyllaDB has no lightweight transactions on them, and for SimpleStrategy. */
bool keyspace_choose_replication(struct cql *db, const char *wanted, struct buf *out,
				 struct err *err) MUST_CHECK;

/* Whether the database refused a keyspace or table because it requires a rack for each replica. */
bool keyspace_lacks_racks(const struct err *refusal);

struct keyspace {
	bool exists;
	struct cql_replication replication;
	const char *shown; /* the replication as text */
};

/* Reads what the cluster knows of a keyspace into `mem`. */
bool keyspace_read(struct cql *db, const char *name, struct arena *mem, struct keyspace *out,
		   struct err *err) MUST_CHECK;

/* Whether a keyspace is stored in tablets. */
bool keyspace_has_tablets(struct cql *db, const char *name, bool *out, struct err *err) MUST_CHECK;

/* Whether a table in that keyspace may have the option `tablets`. */
bool keyspace_takes_tablet_options(struct cql *db, const char *name, bool *out,
				   struct err *err) MUST_CHECK;

/* Whether the text of store.scylla.replication ends with a clause that turns tablets on. */
bool keyspace_text_has_tablets(const char *replication);

/* The replicas of each row in all data centres together; 0 for an unknown strategy. */
unsigned keyspace_replicas(const struct keyspace *keyspace);

/* Whether each row of a keyspace has only one replica. */
bool keyspace_has_one_replica(const struct keyspace *keyspace);
/* The same for the text of a replication map. */
bool keyspace_text_has_one_replica(const char *replication);
