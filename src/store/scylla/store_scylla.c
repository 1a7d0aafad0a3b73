#include "store/scylla/store_scylla.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/single_flight.h"
#include "store/scylla/backend.h"
#include "store/scylla/flight.h"
#include "store/scylla/grants.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/layout.h"
#include "store/scylla/loading.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/merged_writes.h"
#include "store/scylla/preflight.h"
#include "store/scylla/raw.h"
#include "store/scylla/swap.h"
#include "store/scylla/tables.h"
#include "store/scylla/totals.h"

#define DROP_PAGE 256 /* partitions that are read and deleted at once */

static int64_t token_by_key(enum table table, const void *row)
{
	return layout_in_stripe(table, layout_tokens(table, row, table_schema(table)->n_key).first,
				layout_key_stripe(table, row));
}

/* It does not hold for owner_pins and tags_index where an owner has several stripes. */
static int scylla_order(enum table table, const void *a, const void *b)
{
	int64_t x = token_by_key(table, a), y = token_by_key(table, b);

	return x != y ? (x > y) - (x < y) : row_key_cmp(table, a, b, table_schema(table)->n_key);
}

static void scylla_shard_queues(struct store_backend *b, const uint8_t key[SIPHASH_KEY_LEN])
{
	stripes_set_key(scylla_of(b)->statements.stripes, key);
}

static bool scylla_expect_pins(struct store_backend *b, struct slice owner, uint64_t pins,
			       struct owner_stripes *out, struct err *err)
{
	return scylla_answered(spread_expect(&scylla_of(b)->spread, owner, pins, out, err), err);
}

static bool scylla_together(struct store_backend *b, const struct store_write *writes,
			    size_t n_writes, const struct store_reading *readings,
			    size_t n_readings, struct err *err)
{
	if (n_writes == 0 && n_readings == 1) /* which may be known: may_be_there() */
		return scylla_read(b, readings->query, readings->each, readings->ctx, err);
	return flight_run(scylla_of(b), writes, n_writes, readings, n_readings, err);
}

static bool scylla_write(struct store_backend *b, const struct store_write *writes, size_t n,
			 struct err *err)
{
	return scylla_together(b, writes, n, NULL, 0, err);
}

static bool takes_instance(const struct lease *before, const struct lease *after)
{
	return slice_starts_with(after->name, INSTANCE_LEASE) &&
	       (!before || !slice_eq(before->holder, after->holder));
}

static bool scylla_swap(struct store_backend *b, enum table table, const void *expected,
			const void *row, bool *done, struct err *err)
{
	struct store_scylla *s = scylla_of(b);
	bool ok = (table == TABLE_LEASES || scylla_may_write(s, err)) &&
		  scylla_prepare_write(s, table, err) &&
		  swap_row(&s->statements, s->serial, table, expected, row, done, err);

	/* Until now another process could take itself to be alone, and add stripes at once. */
	if (table == TABLE_LEASES && row && takes_instance(expected, row))
		stripe_table_invalidate(&s->stripe_table);
	return scylla_answered(ok, err);
}

static bool drop_places(struct store_scylla *s, enum table table, const void *key,
			struct cql_rows *places, struct arena *mem, struct err *err)
{
	const struct layout_statement what = { .verb = LAYOUT_DROP, .table = table };
	struct cql_call *calls = arena_new_array(mem, struct cql_call, places->n);
	struct cql_rows *none = arena_new_array(mem, struct cql_rows, places->n);
	struct slice place;
	size_t n = 0;

	for (; cql_next_row(places, &place, 1); n++) {
		VALUES v = { 0 };

		cql_put_bytes(&v.bytes, place);
		for (unsigned i = 0; i < layout_drop_columns(table); i++)
			values_add_column(&v, &table_schema(table)->columns[i], key);
		calls[n] =
			(struct cql_call){ .values = arena_copy(mem, buf_slice(&v.bytes)),
					   .n_values = (uint16_t)(1 + layout_drop_columns(table)),
					   .idempotent = true,
					   .timestamp_us = scylla_next_timestamp(s) };
		if (!statement_of(&s->statements, &what, &calls[n].statement, err))
			return false;
	}
	return n == 0 || (scylla_may_write(s, err) && cql_run_all(s->db, calls, n, mem, none, err));
}

/* The places from the token `from` to before `to`. */
static bool drop_range(struct store_scylla *s, enum table table, const void *key, int64_t from,
		       int64_t to, struct err *err)
{
	const struct layout_statement what = { .verb = LAYOUT_PLACES, .table = table };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows = { 0 };
	VALUES range = { 0 };

	values_add_number(&range, from - 1);
	values_add_number(&range, to - 1);
	do {
		struct cql_call call = { .idempotent = true,
					 .page_size = DROP_PAGE,
					 .paging_state = rows.paging_state };

		if (!statement_run(&s->statements, &what, &range, call, mem, &rows, err) ||
		    !drop_places(s, table, key, &rows, mem, err))
			return false;
	} while (rows.paging_state.ptr);
	return true;
}

static bool scylla_drop(struct store_backend *b, enum table table, const void *first,
			const void *end, unsigned n, struct err *err)
{
	int64_t from = layout_tokens(table, first, n).first,
		to = layout_tokens(table, end, n).first;
	struct store_scylla *s = scylla_of(b);
	unsigned count = layout_striping(table) == STRIPED_BY_SHARD ? SHARDS : 1;

	assert(layout_is_fixed(table, end, n - 1)); /* or a place would not go as a whole */
	assert(layout_drop_columns(table) ==
	       layout_hashed_columns(table)); /* or other keys would go too */
	assert(layout_striping(table) != STRIPED_BY_OWNER);
	if (table == TABLE_EVENT_LOG) {
		const struct event_row *key = first;

		if (!scylla_has_stream_stripes(s, key, err))
			return scylla_answered(false, err);
		count = log_stripe_count(s->statements.stripes, key->stream, INT64_MAX);
	}
	for (unsigned i = 0; from < to && i < count; i++) {
		uint8_t stripe = (uint8_t)(i * (STRIPES_MAX / count));

		if (!drop_range(s, table, first, layout_in_stripe(table, from, stripe),
				layout_in_stripe(table, to, stripe), err))
			return scylla_answered(false, err);
	}
	return true;
}

static void scylla_close(struct store_backend *b)
{
	struct store_scylla *s = scylla_of(b);

	cql_close(s->db);
	totals_free(s->totals);
	single_flight_free(s->stripe_table.loads);
	write_merger_free(s->merger);
	stripes_free(s->statements.stripes);
	bucket_locks_destroy(&s->locks);
	pthread_mutex_destroy(&s->lock);
	for (unsigned i = 0; i < ADDING; i++)
		pthread_mutex_destroy(&s->adding[i]);
	xfree(s);
}

static void scylla_lock(struct store_backend *b, const uint32_t *buckets, size_t n)
{
	bucket_locks_take(&scylla_of(b)->locks, buckets, n);
}

static void scylla_unlock(struct store_backend *b, const uint32_t *buckets, size_t n)
{
	bucket_locks_release(&scylla_of(b)->locks, buckets, n);
}

static uint64_t scylla_mark(struct store_backend *b)
{
	return scylla_of(b)->writes;
}

/* A quorum had it before the write returned. */
static void scylla_when_durable(struct store_backend *b, uint64_t mark UNUSED, store_durable_fn *fn,
				void *ctx)
{
	struct err err = { 0 };

	fn(ctx, scylla_may_write(scylla_of(b), &err) ? NULL : &err);
}

static bool scylla_verify(struct store_backend *b UNUSED, bool (*go_on)(void *ctx) UNUSED,
			  void *ctx UNUSED, struct err *err UNUSED)
{
	return true; /* the cluster does that for itself */
}

static bool scylla_backup(struct store_backend *b, const char *dir, struct err *err)
{
	return err_set(err, ERR_INVALID,
		       "%s: back up a cluster store with `nodetool snapshot %s` on each node", dir,
		       scylla_of(b)->keyspace);
}

static void scylla_counters(struct store_backend *b, struct store_counters *out)
{
	const struct store_scylla *s = scylla_of(b);

	*out = (struct store_counters){ .writes = s->writes, .bytes_written = s->bytes };
}

static const struct store_ops ops = {
	.name = "scylla",
	.lock = scylla_lock,
	.unlock = scylla_unlock,
	.shared = true,
	.close = scylla_close,
	.shard_queues = scylla_shard_queues,
	.expect_pins = scylla_expect_pins,
	.deny_list_used = scylla_deny_list_used,
	.write = scylla_write,
	.read = scylla_read,
	.order = scylla_order,
	.together = scylla_together,
	.swap = scylla_swap,
	.drop = scylla_drop,
	.mark = scylla_mark,
	.when_durable = scylla_when_durable,
	.verify = scylla_verify,
	.backup = scylla_backup,
	.counters = scylla_counters,
};

bool store_scylla_keyspace_ok(const char *name)
{
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");

	return n > 0 && n <= KEYSPACE_MAX && name[n] == '\0' && name[0] >= 'a';
}

/* Sets up the parts that need the session. */
static bool attach(struct store_scylla *s, const struct store_scylla_options *options,
		   struct err *err)
{
	s->statements.db = s->db;
	s->statements.keyspace = s->keyspace;
	s->statements.stripes = stripes_new();
	s->statements.lease_timeout_ms = options->lease_timeout_ms;
	s->source.statements = &s->statements;
	s->source.store = &s->backend;
	s->source.clock = s->clock;
	s->tombstones.statements = &s->statements;
	s->stripe_table = (struct stripe_table){ .db = s->db,
						 .loads = single_flight_new(),
						 .keyspace = s->keyspace,
						 .serial = s->serial,
						 .clock = s->clock,
						 .stripes = s->statements.stripes };
	s->spread = (struct spread){ &s->backend, &s->stripe_table,
				     options->stripe_pins ? options->stripe_pins : STRIPE_PINS };
	return stripe_table_load(&s->stripe_table, err);
}

static bool create_tables(struct cql *db, const struct store_scylla_options *options,
			  struct err *err)
{
	const struct preflight plan = { .keyspace = options->keyspace,
					.replication = options->replication,
					.hosts = options->cql.hosts,
					.n_hosts = options->cql.n_hosts,
					.accepts_lost_writes = options->accepts_lost_writes,
					.stop = options->stop };

	return preflight_creation(db, &plan, err) &&
	       tables_make(db, options->keyspace, options->replication, options->stop, err);
}

bool store_scylla_open(const struct store_scylla_options *options, struct store_backend **out,
		       struct err *err)
{
	struct store_scylla *s;

	assert(store_scylla_keyspace_ok(options->keyspace));
	s = xcalloc(1, sizeof(*s));
	s->backend.ops = &ops;
	s->clock = options->clock;
	s->may_write = options->may_write;
	s->may_write_ctx = options->may_write_ctx;
	s->serial = options->serial ? options->serial : CQL_SERIAL;
	strcpy(s->keyspace, options->keyspace);
	s->totals = totals_new();
	s->merger = write_merger_new(BATCH_MAX, BATCH_BYTES);
	bucket_locks_init(&s->locks);
	pthread_mutex_init(&s->lock, NULL);
	for (unsigned i = 0; i < ADDING; i++)
		pthread_mutex_init(&s->adding[i], NULL);
	if (!cql_open(&options->cql, &s->db, err) ||
	    !(options->create ? create_tables(s->db, options, err)
			      : tables_find(s->db, s->keyspace, err))) {
		scylla_close(&s->backend);
		return grants_explain(err);
	}
	if ((!options->while_loading && !loading_check_unlocked(s->db, s->keyspace, err)) ||
	    !attach(s, options, err)) {
		scylla_close(&s->backend);
		return grants_explain(err);
	}
	*out = &s->backend;
	return true;
}

bool store_scylla_check_version(const struct store_backend *store, struct err *err)
{
	const struct store_scylla *s = CONTAINER_OF(store, struct store_scylla, backend);

	return tables_find(s->db, s->keyspace, err);
}

bool store_scylla_data_centres(const struct store_backend *store, struct arena *mem,
			       struct slice_list *out, struct err *err)
{
	const struct store_scylla *s = CONTAINER_OF(store, struct store_scylla, backend);
	struct cql_replication replication;
	struct keyspace keyspace;

	assert(store->ops == &ops);
	if (!keyspace_read(s->db, s->keyspace, mem, &keyspace, err))
		return false;
	if (!keyspace.exists)
		return err_set(err, ERR_UNAVAILABLE, "keyspace %s does not exist", s->keyspace);
	replication = keyspace.replication;
	if (replication.n_dcs == 0 && replication.simple == 0)
		return err_set(err, ERR_UNAVAILABLE,
			       "the replication of keyspace %s names no known data centre: %s",
			       s->keyspace, keyspace.shown);
	*out = (struct slice_list){ arena_new_array(mem, struct slice, replication.n_dcs), 0 };
	for (size_t i = 0; i < replication.n_dcs; i++)
		out->at[out->n++] = replication.dcs[i].dc;
	return true;
}

bool store_scylla_clock(const struct store_backend *store, int64_t *wall_us, struct err *err)
{
	const struct store_scylla *s = CONTAINER_OF(store, struct store_scylla, backend);

	assert(store->ops == &ops);
	return raw_time(s->db, wall_us, err);
}

int64_t store_scylla_met_tombstones(const struct store_backend *store, enum table table)
{
	assert(store->ops == &ops);
	return CONTAINER_OF(store, struct store_scylla, backend)->source.met_tombstones_at[table];
}

struct cql *store_scylla_session(const struct store_backend *store)
{
	assert(store->ops == &ops);
	return CONTAINER_OF(store, struct store_scylla, backend)->db;
}
