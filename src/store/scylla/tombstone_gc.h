/*
 * tombstone_gc.h -- keeps ScyllaDB's table option `tombstone_gc` in step with the replication.
 *
 * With several replicas, tombstones must wait for a repair, or a deleted pin can return.  ScyllaDB
 * refuses that mode for one replica, and does not change it when the replication changes.  Queues
 * always use `timeout`, and the modes `disabled` and `immediate` are never changed.
 */
#pragma once

#include "cql/cql.h"
#include "store/schema.h"

struct tombstone_gc_plan {
	const char *mode;               /* that the replication needs: "repair" or "timeout" */
	enum table tables[TABLE_COUNT]; /* that have the other one */
	size_t n;
};

/* Finds the tables to change.  On Cassandra there are none. */
bool tombstone_gc_plan(struct cql *db, const char *keyspace, struct tombstone_gc_plan *out,
		       struct err *err) MUST_CHECK;

/* Changes them. */
bool tombstone_gc_apply(struct cql *db, const char *keyspace, const struct tombstone_gc_plan *plan,
			struct err *err) MUST_CHECK;
