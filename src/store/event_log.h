/*
 * event_log.h -- append-only streams of records with a retention period.
 *
 * A stream is named by its user and has EVENT_SHARDS shards, each ordered by time and id.  Writers
 * spread their records over the shards, because one shard of a stream has one replica set in a
 * cluster, except in the streams of streams.h.
 *
 * An append needs no read and no compare-and-set.  Appending the same record again
 * changes nothing, so a writer that derives `at` and `id` from the cause may retry after an unknown
 * outcome.  As with every write, a record is durable only after store_when_durable().
 */
#pragma once

#include "store/store.h"

#define EVENT_SHARDS 64

/* Appends `n` records.  ERR_INVALID, and nothing is written, if one has an empty stream name, a
 * shard out of range or a negative time. */
bool store_append(struct store *store, const struct event_row *rows, size_t n,
		  struct err *err) MUST_CHECK;

struct event_query {
	struct slice stream;
	uint8_t shard;
	int64_t from_us, until_us;     /* both inclusive */
	const struct event_row *after; /* the last record of the previous page, or NULL */
	size_t limit;                  /* at least 1; a shorter page is the last */
};

/* Reads a page of one shard, oldest first, into `mem`. */
bool store_events(struct store *store, const struct event_query *query, struct arena *mem,
		  const struct event_row ***out, size_t *n, struct err *err) MUST_CHECK;

/* Gives the records of one shard from `from_us` on new times from `to_us` on, which is earlier, and
 * keeps their order.  *n grows by their number.  On a cluster a crash may leave a record twice. */
bool store_redate_events(struct store *store, struct slice stream, uint8_t shard, int64_t from_us,
			 int64_t to_us, size_t *n, struct err *err) MUST_CHECK;

/* Applies retention to all shards of a stream: drops every whole hour that ends at or before
 * `before_us`.  Idempotent. */
bool store_trim_events(struct store *store, struct slice stream, int64_t before_us,
		       struct err *err) MUST_CHECK;

/* The same for one shard of a stream other than the audit log. */
bool store_trim_shard(struct store *store, struct slice stream, uint8_t shard, int64_t before_us,
		      struct err *err) MUST_CHECK;
