/*
 * merged_writes.h -- sends a caller's writes together with those of others to the same partition (write_merger.h).
 *
 * Each statement carries its own timestamp.  A batch of one partition is applied whole or not at all, so its outcome
 * is that of each of its callers.  If the database refuses it as invalid, each part is sent again alone.
 */
#pragma once

#include <pthread.h>

#include "cql/cql.h"
#include "store/write_merger.h"

#define BATCH_MAX   32   /* writes that go as one */
#define BATCH_BYTES 4096 /* Cassandra warns from 5 KiB on */

#define MERGE_WAIT_MAX_US (200 * US_PER_MS) /* for the answer to another caller's request */

struct merged_part {
	struct slice partition;
	const struct cql_batch_item *items;
	size_t n_items;
	/* Not NULL: item i overwrites the row that rows[i] names in its partition, at `version`.  Of several writes
	 * of a row in one batch only the newest is sent. */
	const uint32_t *rows;
	int64_t version;

	/* Private. */
	struct write_part part;
	struct merged_writes *writes;
};

struct merged_writes { /* of one caller */
	struct cql *db;
	struct write_merger *merger;
	struct merged_part *parts;
	size_t n;

	/* Private. */
	int64_t hurry_at;
	pthread_mutex_t lock;
	pthread_cond_t landed;
	size_t left;
	struct err err;
};

/* Sends the parts, or queues them.  merged_writes_wait() must follow. */
void merged_writes_start(struct merged_writes *writes);

/* Waits for all parts.  False: some have failed, with ERR_TIMEOUT if the outcome of any is unknown. */
bool merged_writes_wait(struct merged_writes *writes, struct err *err) MUST_CHECK;

/* Makes the items the statement of the call, or its batch. */
void call_set_items(struct cql_call *call, const struct cql_batch_item *items, size_t n);
