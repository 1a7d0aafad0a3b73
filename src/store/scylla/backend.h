/*
 * backend.h -- the state of the CQL back end, and the checks that precede its reads and writes.
 *
 * Private to store/scylla.  Every function may be called from any thread.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "store/locks.h"
#include "store/scylla/reading.h"
#include "store/scylla/spread.h"
#include "store/scylla/statements.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/stripe_table.h"
#include "store/scylla/tombstones.h"

#define KEYSPACE_MAX 48
#define ADDING       64

struct store_scylla {
	struct store_backend backend;
	struct bucket_locks locks; /* spare the threads of one process from looking again */
	struct cql *db;
	struct clock *clock;
	enum cql_consistency serial;
	char keyspace[KEYSPACE_MAX + 1];
	struct totals *totals;
	struct write_merger *merger;
	pthread_mutex_t adding[ADDING]; /* held while a total is read, of some owners each */
	pthread_mutex_t lock;           /* guards the next one */
	int64_t dated;           /* the last time-stamp that was given to a write without one */
	_Atomic bool deny_used;  /* NOTE_DENY_LIST_USED is set */
	_Atomic bool deny_noted; /* by this process, so a quorum has it */
	_Atomic int64_t deny_unused_until; /* monotonic us: until then it counts as not set */
	_Atomic uint64_t writes, bytes;
	_Atomic int64_t database_ahead_us; /* its clock minus our monotonic one; 0: not known */
	_Atomic int64_t database_ask_at;   /* monotonic us */
	bool (*may_write)(void *ctx, struct err *err);
	void *may_write_ctx;
	struct statements statements;
	struct reading_source source;
	struct stripe_table stripe_table;
	struct spread spread;
	struct tombstones tombstones;
};

static inline struct store_scylla *scylla_of(struct store_backend *b)
{
	return CONTAINER_OF(b, struct store_scylla, backend);
}

/* False if the process has lost its lease. */
bool scylla_may_write(const struct store_scylla *s, struct err *err);

/* Returns `ok`, and turns an error of the database into one for the store's caller. */
bool scylla_answered(bool ok, struct err *err);

/* Each loads the stripe counts or notes that its operation depends on. */
bool scylla_prepare_read(struct store_scylla *s, const struct store_query *q, struct err *err);
bool scylla_prepare_write(struct store_scylla *s, enum table table, struct err *err);
bool scylla_has_stream_stripes(struct store_scylla *s, const struct event_row *key,
			       struct err *err);

/* A write timestamp above all earlier ones, even if the clock was set back. */
int64_t scylla_next_timestamp(struct store_scylla *s);

/* Members of struct store_ops. */
bool scylla_read(struct store_backend *b, const struct store_query *q, store_row_fn *each,
		 void *ctx, struct err *err);
bool scylla_deny_list_used(struct store_backend *b, bool *used, struct err *err);
