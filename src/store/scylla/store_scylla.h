/*
 * store_scylla.h -- the tables in ScyllaDB or Apache Cassandra.
 *
 * Any number of instances share them.  No other is held off while something is decided:
 * store_change() looks again after it has written, and of two writes of a row (or of a group of its
 * columns) the one with the higher version counts, which is its time-stamp there.  Compare and set
 * is a lightweight transaction.  A write returns when as many replicas have it as cql.consistency
 * says; it is on their disks only with `commitlog_sync: batch` (advice.h).  If that is a quorum of one data centre, the others have it a little later.
 */
#pragma once

#include "base/clock.h"
#include "cql/cql.h"
#include "store/store_ops.h"

/* 1 to 48 small letters, digits and _, a letter first. */
bool store_scylla_keyspace_ok(const char *name);

struct store_scylla_options {
	struct cql_options cql;
	/* Who decides on compare and set: CQL_SERIAL: all data centres; CQL_LOCAL_SERIAL: the local
	 * one, in which all instances must be then.  0: CQL_SERIAL. */
	enum cql_consistency serial;
	const char *keyspace; /* one that store_scylla_keyspace_ok() */
	/* Of a keyspace that is not there yet: "{'class': 'NetworkTopologyStrategy', 'dc1': 3}".
	 * See keyspace.h for how it is adapted to the cluster. */
	const char *replication;
	uint64_t stripe_pins;      /* an owner gets a stripe for this many pins; 0: STRIPE_PINS */
	uint32_t lease_timeout_ms; /* of each statement on a lease; 0: as of others */
	bool create;               /* keyspace and tables, if they are not there */
	bool accepts_lost_writes;  /* see preflight.h */
	bool while_loading;        /* despite the lock of loading.h */
	bool (*stop)(void);        /* whether to give up making or awaiting them; may be NULL */
	struct clock *clock;       /* dates writes without a version; outlives it */
	/* Whether this process may still write: asked when all is ready to be sent, and again before
	 * anything is told to be durable.  Not of leases, on which the answer depends.  False with
	 * ERR_UNAVAILABLE: no.  NULL: always. */
	bool (*may_write)(void *ctx, struct err *err);
	void *may_write_ctx;
};

/* ERR_INVALID: there are no tables and none are to be made, or they are of another version. */
bool store_scylla_open(const struct store_scylla_options *options, struct store_backend **out,
		       struct err *err) MUST_CHECK;

/* Names of the data centres that have replicas of the keyspace; none: they lie anywhere, for it has
 * SimpleStrategy.  ERR_UNAVAILABLE also where its replication does not tell. */
bool store_scylla_data_centres(const struct store_backend *store, struct arena *mem,
			       struct slice_list *out, struct err *err) MUST_CHECK;

/* Checks again that the keyspace has this program's schema version.  A process calls it once it holds
 * its leases, because an upgrade may have run while it waited for them. */
bool store_scylla_check_version(const struct store_backend *store, struct err *err) MUST_CHECK;

/* What time it is for the node that answers: microseconds since 1970. */
bool store_scylla_clock(const struct store_backend *store, int64_t *wall_us,
			struct err *err) MUST_CHECK;

/* When a read of a table last met too many tombstones, by the store's wall clock; 0: never. */
int64_t store_scylla_met_tombstones(const struct store_backend *store, enum table table);

/* Its session with the cluster, for cql_counters(), until it is closed. */
struct cql *store_scylla_session(const struct store_backend *store);
