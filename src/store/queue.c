/*
 * queue.c -- what is due: wake rows, open copies, expiries.
 */
#include <assert.h>
#include <endian.h>

#include "model/version.h"
#include "store/handle.h"

static uint32_t units_of(int64_t us, int64_t unit)
{
	int64_t n = us > 0 ? us / unit : 0;

	return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

uint32_t minute_of(int64_t us)
{
	return units_of(us, US_PER_MIN);
}

uint32_t hour_of(int64_t us)
{
	return units_of(us, US_PER_H);
}

/* An array of the rows themselves into *out, a pointer to a pointer to them. */
static bool read_rows(struct store *store, const struct store_query *query, read_fn *read,
		      struct arena *mem, void *out, size_t *n, struct err *err)
{
	struct row_list list = { .table = query->table, .mem = mem };
	size_t size = table_schema(query->table)->row_size;
	uint8_t *flat;

	if (query->limit > 0 && !read(store, query, row_list_add, &list, err))
		return false;
	flat = arena_array(mem, size, list.n);
	for (size_t i = 0; i < list.n; i++)
		memcpy(flat + i * size, list.at[i], size);
	memcpy(out, &flat, sizeof(flat));
	*n = list.n;
	return true;
}

struct shard_filter {
	struct store *store;
	const struct store_query *query;
	store_row_fn *each;
	void *ctx;
	size_t given;
};

static bool if_in_shards(void *ctx, const void *row)
{
	struct shard_filter *f = ctx;
	struct slice cid = f->query->table == TABLE_WAKE ? ((const struct wake *)row)->cid
							 : ((const struct ttl_row *)row)->cid;

	if (!(f->query->shards >> store_shard(f->store, cid) & 1))
		return true;
	return f->each(f->ctx, row) && ++f->given < f->query->limit;
}

/* A read_fn that returns rows of query->shards only.  Here 0 is the empty set. */
static bool read_shards(struct store *store, const struct store_query *query, store_row_fn *each,
			void *ctx, struct err *err)
{
	struct shard_filter filter = { store, query, each, ctx, 0 };
	struct store_query unlimited = *query;

	if (query->shards == 0)
		return true;
	if (query->shards == SHARDS_ALL)
		return store_read_readable(store, query, each, ctx, err);
	unlimited.likely = query->limit;
	unlimited.limit = 0;
	return store_read_readable(store, &unlimited, if_in_shards, &filter, err);
}

/* ---- cursors --------------------------------------------------------------------------- */

/* A cursor is a row of job_cursor: the job is the queue's name, the part is the shard, and the
 * position is a big-endian time. */

bool store_has_queue_cursors(const struct store *store)
{
	return store->ops->shard_queues != NULL;
}

struct oldest_cursor {
	uint64_t missing; /* shards */
	int64_t at_us;
};

static bool on_cursor(void *ctx, const void *row)
{
	const struct job_cursor *cursor = row;
	struct oldest_cursor *oldest = ctx;
	uint64_t at;

	if (cursor->part >= SHARDS || !(oldest->missing >> cursor->part & 1) ||
	    cursor->position.len != sizeof(at))
		return true;
	memcpy(&at, cursor->position.ptr, sizeof(at));
	oldest->missing &= ~(UINT64_C(1) << cursor->part);
	if ((int64_t)be64toh(at) < oldest->at_us)
		oldest->at_us = (int64_t)be64toh(at);
	return true;
}

bool store_queue_cursor(struct store *store, enum table queue, uint64_t shards, int64_t *at_us,
			struct err *err)
{
	const struct job_cursor key = { .job = slice_str(table_schema(queue)->name) };
	const struct store_query query = { .table = TABLE_JOB_CURSOR, .equal = &key, .n_equal = 1 };
	struct oldest_cursor oldest = { shards, INT64_MAX };

	if (store_has_queue_cursors(store) && !store_read(store, &query, on_cursor, &oldest, err))
		return false;
	*at_us = shards == 0 || oldest.missing || oldest.at_us < 0 ? 0 : oldest.at_us;
	return true;
}

bool store_set_queue_cursor(struct store *store, enum table queue, uint64_t shards, int64_t at_us,
			    struct err *err)
{
	const uint64_t position = htobe64((uint64_t)at_us);
	struct job_cursor rows[SHARDS];
	struct store_write writes[SHARDS];
	size_t n = 0;

	for (unsigned shard = 0; store_has_queue_cursors(store) && shard < SHARDS; shard++) {
		if (!(shards >> shard & 1))
			continue;
		rows[n] = (struct job_cursor){ .job = slice_str(table_schema(queue)->name),
					       .part = shard,
					       .position = SLICE_OF(&position, sizeof(position)) };
		writes[n] = (struct store_write){ .table = TABLE_JOB_CURSOR, .row = &rows[n] };
		n++;
	}
	return n == 0 || store->ops->write(store->backend, writes, n, err);
}

/* ---- wake ------------------------------------------------------------------------------ */

bool store_wakes(struct store *store, int64_t from_us, int64_t until, const struct wake *after,
		 size_t limit, struct arena *mem, struct wake **out, size_t *n, struct err *err)
{
	return store_shard_wakes(store, SHARDS_ALL, from_us, until, after, limit, mem, out, n, err);
}

bool store_shard_wakes(struct store *store, uint64_t shards, int64_t from_us, int64_t until,
		       const struct wake *after, size_t limit, struct arena *mem, struct wake **out,
		       size_t *n, struct err *err)
{
	/* Behind all that was due earlier. */
	const struct wake first = { .minute = minute_of(from_us), .due_at = from_us - 1 };
	struct wake last = { .minute = minute_of(until), .due_at = until };
	struct store_query query = {
		.table = TABLE_WAKE,
		.after = after         ? after
			 : from_us > 0 ? &first
				       : NULL,
		.n_after = after         ? table_schema(TABLE_WAKE)->n_key
			   : from_us > 0 ? 3
					 : 0,
		.until = &last,
		.n_until = 3,
		.limit = limit,
		.shards = shards,
	};

	return read_rows(store, &query, read_shards, mem, out, n, err);
}

/* A partition holds a quarter of a second.  A window takes 200 ms of it, and busy CIDs may use the rest. */
#define WAKE_PACKING 20
#define WAKE_SLACK_US \
	(250 * US_PER_MS) /* so that unique times do not pass the one that was asked for */

int64_t store_wake_time(struct store *store, const struct slice *cids, size_t n, int64_t at_us)
{
	const int64_t in_window_us = (at_us - WAKE_SLACK_US) % WAKE_WINDOW_US;
	const int64_t packed_us =
		at_us - WAKE_SLACK_US - in_window_us + in_window_us / WAKE_PACKING;
	bool used[VERSION_STRIPES] = { 0 };
	uint64_t last = 0, due;

	if (store_serial(store))
		return at_us;
	for (size_t i = 0; i < n; i++)
		used[store_bucket(store, cids[i]) % VERSION_STRIPES] = true;
	pthread_mutex_lock(&store->mutex);
	/* A time far ahead is from before the clock was set back. */
	for (size_t i = 0; i < VERSION_STRIPES; i++)
		if (used[i] && store->wake_times[i] > last &&
		    store->wake_times[i] < (uint64_t)(at_us + WAKE_WINDOW_US))
			last = store->wake_times[i];
	due = version_next(last, packed_us, store->options.instance);
	for (size_t i = 0; i < VERSION_STRIPES; i++)
		if (used[i])
			store->wake_times[i] = due;
	pthread_mutex_unlock(&store->mutex);
	return (int64_t)due;
}

static bool write_wakes(struct store *store, const struct wake *wakes, size_t n,
			enum write_kind kind, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct store_write *writes = arena_new_array(mem, struct store_write, n);
	struct wake *rows = arena_new_array(mem, struct wake, n);

	for (size_t i = 0; i < n; i++) {
		rows[i] = wakes[i];
		rows[i].minute = minute_of(rows[i].due_at);
		writes[i] =
			(struct store_write){ .table = TABLE_WAKE, .kind = kind, .row = &rows[i] };
	}
	return n == 0 || store->ops->write(store->backend, writes, n, err);
}

bool store_wake(struct store *store, const struct wake *wakes, size_t n, struct err *err)
{
	return write_wakes(store, wakes, n, WRITE_PUT, err);
}

bool store_woken(struct store *store, const struct wake *wakes, size_t n, struct err *err)
{
	return write_wakes(store, wakes, n, WRITE_DELETE, err);
}

/* ---- copies by peer ---------------------------------------------------------------------- */

bool store_open_copies(struct store *store, uint32_t peer_no, struct slice after, size_t limit,
		       struct arena *mem, struct peer_open **out, size_t *n, struct err *err)
{
	return store_walk_open_copies(store, peer_no, after, limit, NULL, mem, out, n, err);
}

bool store_walk_open_copies(struct store *store, uint32_t peer_no, struct slice after, size_t limit,
			    struct read_pause *pause, struct arena *mem, struct peer_open **out,
			    size_t *n, struct err *err)
{
	struct peer_open key = { .peer_no = peer_no, .cid = after };
	struct store_query query = {
		.table = TABLE_PEER_OPEN,
		.equal = &key,
		.n_equal = 1,
		.after = after.len > 0 ? &key : NULL,
		.n_after = after.len > 0 ? 4 : 0,
		.limit = limit,
		.pause = pause,
	};

	return read_rows(store, &query, store_read_readable, mem, out, n, err);
}

#define GLANCE_SHORT_PAGES 4

bool store_glance_at_open_copies(struct store *store, uint32_t peer_no, size_t limit,
				 struct arena *mem, struct peer_open **out, size_t *n,
				 struct err *err)
{
	const struct peer_open key = { .peer_no = peer_no };
	struct read_pause pause = { .short_pages = GLANCE_SHORT_PAGES, .mem = mem };
	struct store_query query = { .table = TABLE_PEER_OPEN,
				     .equal = &key,
				     .n_equal = 1,
				     .limit = limit,
				     .pause = &pause,
				     .timeout_ms = 1000 };

	if (!read_rows(store, &query, store_read_readable, mem, out, n, err))
		return false;
	return !pause.is_paused ||
	       err_set(err, ERR_TOO_MUCH, "too many tombstones lie before the open copies");
}

static struct open_copies open_copies_of(const struct row_list *list)
{
	struct peer_open *rows = arena_new_array(list->mem, struct peer_open, list->n);

	for (size_t i = 0; i < list->n; i++)
		rows[i] = *(const struct peer_open *)list->at[i];
	return (struct open_copies){ .at = rows, .n = list->n };
}

bool store_first_open_copies(struct store *store, const struct peer_row *peers, size_t n,
			     size_t limit, struct arena *mem, struct open_copies *out,
			     struct err *err)
{
	struct peer_open *keys = arena_new_array(mem, struct peer_open, n);
	struct store_query *queries = arena_new_array(mem, struct store_query, n);
	struct store_reading *readings = arena_new_array(mem, struct store_reading, n);
	struct row_list *lists = arena_new_array(mem, struct row_list, n);
	const struct write_list nothing = { .mem = mem };
	const struct slice first = { 0 };
	bool at_once;

	for (size_t i = 0; i < n; i++) {
		keys[i].peer_no = peers[i].peer_no;
		queries[i] = (struct store_query){ .table = TABLE_PEER_OPEN,
						   .equal = &keys[i],
						   .n_equal = 1,
						   .limit = limit,
						   .probes = true };
		lists[i] = (struct row_list){ .table = TABLE_PEER_OPEN, .mem = mem };
		readings[i] = (struct store_reading){ .query = &queries[i],
						      .each = row_list_add,
						      .ctx = &lists[i] };
	}
	/* A single read gets past tombstones and unreadable rows. */
	at_once = store_together(store, &nothing, readings, n, err);
	for (size_t i = 0; i < n; i++) {
		out[i] = open_copies_of(&lists[i]);
		if (!at_once && !store_open_copies(store, peers[i].peer_no, first, limit, mem,
						   &out[i].at, &out[i].n, err))
			return false;
	}
	return true;
}

bool store_peer_pins(struct store *store, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		     struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		     size_t *n, struct err *err)
{
	struct peer_pin first = { .peer_no = peer_no, .pb = pb, .cid = after };
	struct peer_pin last = { .peer_no = peer_no, .pb = last_pb };
	struct store_query query = {
		.table = TABLE_PINS_BY_PEER,
		.equal = &first,
		.n_equal = 1,
		.after = &first,
		.n_after = 3,
		.until = &last,
		.n_until = 2,
		.limit = limit,
	};

	if (after.len == 0) { /* behind the bucket before it */
		query.after = pb > 0 ? &first : NULL;
		query.n_after = 2;
		first.pb = (uint16_t)(pb - 1);
	}

	return read_rows(store, &query, store_read, mem, out, n, err);
}

bool store_peer_pin(struct store *store, uint32_t peer_no, struct slice cid, struct arena *mem,
		    const struct peer_pin **out, struct err *err)
{
	const struct peer_pin key = {
		.peer_no = peer_no,
		.pb = (uint16_t)(store_bucket(store, cid) >> (BUCKET_BITS - 12)),
		.cid = cid,
	};
	const void *row;

	if (!store_row(store, TABLE_PINS_BY_PEER, &key, mem, &row, err))
		return false;
	*out = row;
	return true;
}

/* ---- expiries -------------------------------------------------------------------------------- */

bool store_expiries(struct store *store, int64_t from_us, int64_t until,
		    const struct ttl_row *after, size_t limit, struct arena *mem,
		    struct ttl_row **out, size_t *n, struct err *err)
{
	return store_shard_expiries(store, SHARDS_ALL, from_us, until, after, limit, mem, out, n,
				    err);
}

bool store_shard_expiries(struct store *store, uint64_t shards, int64_t from_us, int64_t until,
			  const struct ttl_row *after, size_t limit, struct arena *mem,
			  struct ttl_row **out, size_t *n, struct err *err)
{
	/* Behind all that expires earlier. */
	struct ttl_row first = { .ttl_bucket = hour_of(from_us), .expires_at = from_us - 1 };
	struct ttl_row last = { .ttl_bucket = hour_of(until), .expires_at = until };
	struct store_query query = {
		.table = TABLE_PIN_TTL_QUEUE,
		.after = after ? after : &first,
		.n_after = after ? table_schema(TABLE_PIN_TTL_QUEUE)->n_key : 3,
		.until = &last,
		.n_until = 3,
		.limit = limit,
		.shards = shards,
	};

	return read_rows(store, &query, read_shards, mem, out, n, err);
}

bool store_drop_expiries(struct store *store, int64_t before_us, struct err *err)
{
	struct ttl_row first = { 0 }, end = { .ttl_bucket = hour_of(before_us) };

	return store->ops->drop(store->backend, TABLE_PIN_TTL_QUEUE, &first, &end, 1, err);
}
