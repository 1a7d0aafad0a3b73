#include "store/scylla/store_scylla.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/map.h"
#include "base/single_flight.h"
#include "cql/token.h"
#include "store/locks.h"
#include "store/scylla/among.h"
#include "store/scylla/grants.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/layout.h"
#include "store/scylla/loading.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/merge.h"
#include "store/scylla/merged_writes.h"
#include "store/scylla/notes.h"
#include "store/scylla/raw.h"
#include "store/scylla/spread.h"
#include "store/scylla/swap.h"
#include "store/scylla/tables.h"
#include "store/scylla/tombstones.h"
#include "store/scylla/totals.h"

#define FLIGHT_MAX   256 /* calls that one caller has under way at once */
#define KEYSPACE_MAX 48
#define ADDING       64
#define DENIED_US    US_PER_S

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
	_Atomic int64_t deny_unused_until;       /* monotonic us: until then it counts as not set */
	_Atomic bool finished[UPGRADES];         /* as tables_finished() */
	_Atomic int64_t pending_until[UPGRADES]; /* monotonic us: when that is read again */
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

static struct store_scylla *scylla_of(struct store_backend *b)
{
	return CONTAINER_OF(b, struct store_scylla, backend);
}

static bool may_write(const struct store_scylla *s, struct err *err)
{
	return !s->may_write || s->may_write(s->may_write_ctx, err);
}

/* Users were told before what is wrong with what they ask for.  What the database finds invalid is up
 * to its operator: a table is not as it was made, or a guardrail is lower than our limits. */
static bool answered(bool ok, struct err *err)
{
	if (!ok && err->code == ERR_INVALID)
		err->code = ERR_INTERNAL;
	return ok || grants_explain(err);
}

/* Each new pin asks whether its CID is on the deny list, and most clusters have none: whether it was
 * ever used is asked once a second, and before each listing. */
static bool may_be_there(struct store_scylla *s, const struct store_query *q, bool *may,
			 struct err *err)
{
	int64_t now, used;

	*may = q->table != TABLE_DENY_LIST || s->deny_used;
	if (*may)
		return true;
	now = clock_mono_us(s->clock);
	if (q->n_equal > 0 && now < s->deny_unused_until)
		return true;
	if (!note_get(s->db, s->keyspace, NOTE_DENY_LIST_USED, &used, err))
		return false;
	*may = used != 0;
	if (*may)
		s->deny_used = true;
	else
		s->deny_unused_until = now + DENIED_US;
	return true;
}

static bool scylla_deny_list_used(struct store_backend *b, bool *used, struct err *err)
{
	const struct store_query lookup = { .table = TABLE_DENY_LIST, .n_equal = 1 };

	return answered(may_be_there(scylla_of(b), &lookup, used, err), err);
}

static bool has_stripe_counts(struct store_scylla *s, enum table table, struct err *err)
{
	return layout_striping(table) != STRIPED_BY_OWNER ||
	       stripe_table_refresh(&s->stripe_table, err);
}

static bool has_stream_stripes(struct store_scylla *s, const struct event_row *key, struct err *err)
{
	return log_schedule(key->stream).len == 0 || stripe_table_refresh(&s->stripe_table, err);
}

static bool prepare_read(struct store_scylla *s, const struct store_query *q, struct err *err)
{
	if (q->table == TABLE_EVENT_LOG && q->n_equal > 0)
		return has_stream_stripes(s, q->equal, err);
	return has_stripe_counts(s, q->table, err);
}

static bool prepare_write(struct store_scylla *s, enum table table, struct err *err)
{
	if (table != TABLE_DENY_LIST)
		return has_stripe_counts(s, table, err);
	if (s->deny_noted)
		return true;
	if (!note_set(s->db, s->keyspace, NOTE_DENY_LIST_USED, 1, err))
		return false;
	usleep(DENIED_US); /* until no other process believes that the list is unused */
	s->deny_noted = s->deny_used = true;
	return true;
}

static bool scylla_read(struct store_backend *b, const struct store_query *q, store_row_fn *each,
			void *ctx, struct err *err)
{
	const struct store_reading what = { q, each, ctx };
	struct store_scylla *s = scylla_of(b);
	bool may;

	if (q->among)
		return answered(among_read(&s->source, &what, err), err);
	return answered(prepare_read(s, q, err) && may_be_there(s, q, &may, err) &&
				(!may || merge_read(&s->source, &what, err)),
			err);
}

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

_Static_assert(TABLES_NEW_ROWS + UPGRADES - 1 == TABLES_FINISHED, "each version has one upgrade");

/* If the read fails the upgrade counts as pending, which is always safe. */
static bool scylla_upgrade_finished(struct store_backend *b, enum upgrade upgrade)
{
	const int version = TABLES_NEW_ROWS + (int)(upgrade - UPGRADE_FROM_SCHEMA_5);
	struct store_scylla *s = CONTAINER_OF(b, struct store_scylla, backend);
	bool finished = s->finished[upgrade];
	struct err err;

	if (finished || clock_mono_us(s->clock) < s->pending_until[upgrade])
		return finished;
	s->pending_until[upgrade] = clock_mono_us(s->clock) + US_PER_S;
	if (!tables_finished(s->db, s->keyspace, version, &finished, &err))
		log_err(LOG_DEBUG, &err, "cannot read whether the upgrade is finished");
	else if (finished)
		s->finished[upgrade] = true;
	return s->finished[upgrade];
}

static bool scylla_expect_pins(struct store_backend *b, struct slice owner, uint64_t pins,
			       struct owner_stripes *out, struct err *err)
{
	return answered(spread_expect(&scylla_of(b)->spread, owner, pins, out, err), err);
}

/* ---- writing ----------------------------------------------------------------------------- */

/* Later than all before it, also when the clock was set back. */
static int64_t date(struct store_scylla *s)
{
	int64_t now = clock_wall_us(s->clock);

	pthread_mutex_lock(&s->lock);
	s->dated = now > s->dated ? now : s->dated + 1;
	now = s->dated;
	pthread_mutex_unlock(&s->lock);
	return now;
}

struct addition { /* to a total */
	struct owner_total more;
	bool held, added; /* as totals.h has it */
	size_t n_batch;   /* of the first of an owner: how many are written with it */
};

/* What one caller has under way at once. */
struct flight {
	struct store_scylla *store;
	struct arena *mem;
	struct cql_call *calls;
	struct reading *readings; /* of each call; q NULL: it writes */
	size_t n;
	struct merged_part *parts; /* further writes, which may go with those of other callers */
	size_t n_parts;
	size_t cap;  /* of both together */
	bool writes; /* some of them do */
};

static struct layout_statement statement_for(const struct store_write *w, bool dated)
{
	return (struct layout_statement){
		.verb = w->kind == WRITE_DELETE ? LAYOUT_DELETE : LAYOUT_PUT,
		.table = w->table,
		.group = w->group,
		.dated = dated,
	};
}

static struct slice write_values(struct flight *f, const struct store_write *w, bool dated,
				 uint16_t *n)
{
	const struct layout_statement what = statement_for(w, dated);
	bool deletes = w->kind == WRITE_DELETE;
	VALUES v = { 0 };

	if (dated && !layout_dates_last(&what))
		values_add_number(&v, (int64_t)w->version);
	/* An UPDATE names the values first. */
	if (!deletes && w->group)
		values_add_group(&v, w->table, w->group, w->row);
	values_add_key(&v, f->store->statements.stripes, w->table, w->row);
	if (!deletes && !w->group)
		values_add_group(&v, w->table, 0, w->row);
	if (dated && layout_dates_last(&what))
		values_add_number(&v, (int64_t)w->version);
	*n = v.n;
	f->store->writes++;
	f->store->bytes += v.bytes.len;
	return arena_copy(f->mem, buf_slice(&v.bytes));
}

/* A write of unknown outcome says the most. */
static bool run_calls(struct flight *f, struct cql_rows *rows, struct err *err)
{
	struct merged_writes merged;
	struct err why;
	bool ok;

	if (!f->writes)
		return cql_run_joined(f->store->db, f->calls, f->n, f->mem, rows, err);
	if (!may_write(f->store, err))
		return false;
	if (f->n_parts == 0)
		return cql_run_all(f->store->db, f->calls, f->n, f->mem, rows, err);
	merged = (struct merged_writes){
		.db = f->store->db, .merger = f->store->merger, .parts = f->parts, .n = f->n_parts
	};
	merged_writes_start(&merged);
	ok = f->n == 0 || cql_run_all(f->store->db, f->calls, f->n, f->mem, rows, err);
	if (merged_writes_wait(&merged, &why))
		return ok;
	if (ok || why.code == ERR_TIMEOUT)
		*err = why;
	return false;
}

static bool land(struct flight *f, struct err *err)
{
	struct cql_rows *rows = arena_new_array(f->mem, struct cql_rows, f->n);
	bool ok = f->n + f->n_parts == 0 || run_calls(f, rows, err);

	for (size_t i = 0; ok && i < f->n; i++)
		ok = !f->readings[i].q || reading_end(&f->readings[i], &f->calls[i], &rows[i], err);
	f->n = f->n_parts = 0;
	f->writes = false;
	return ok;
}

static bool make_room(struct flight *f, struct err *err)
{
	return f->n + f->n_parts < f->cap || land(f, err);
}

static bool take_off(struct flight *f, struct cql_call call, const struct reading *r,
		     struct err *err)
{
	if (!make_room(f, err))
		return false;
	f->writes |= !r;
	f->calls[f->n] = call;
	f->readings[f->n++] = r ? *r : (struct reading){ 0 };
	return true;
}

/* The rows of two owners' totals are told apart even if their partitions have the same token. */
static struct slice partition_of(struct flight *f, const struct store_write *w)
{
	const int64_t key[] = { w->table,
				stripes_token(f->store->statements.stripes, w->table, w->row) };
	CLEANUP(buf_free) struct buf bytes = { 0 };

	if (w->table != TABLE_OWNER_TOTALS)
		return arena_copy(f->mem, MAP_KEY(key));
	buf_add_slice(&bytes, MAP_KEY(key));
	buf_add_slice(&bytes, ((const struct owner_total *)w->row)->owner);
	return arena_copy(f->mem, buf_slice(&bytes));
}

static bool take_off_merged(struct flight *f, struct merged_part part, struct err *err)
{
	if (!make_room(f, err))
		return false;
	f->writes = true;
	f->parts[f->n_parts++] = part;
	return true;
}

static bool read_in_flight(struct flight *f, const struct store_reading *what, struct err *err)
{
	struct reading r;
	struct cql_call call;

	if (!prepare_read(f->store, what->query, err))
		return false;
	if (!merge_is_needless(&f->store->source, what, &r))
		return merge_read(&f->store->source, what, err);
	return reading_begin(&r, f->mem, &call, err) && take_off(f, call, &r, err);
}

static bool write_item(struct flight *f, const struct store_write *w, bool dated,
		       struct cql_batch_item *out, struct err *err)
{
	const struct layout_statement what = statement_for(w, dated);

	if (!statement_of(&f->store->statements, &what, &out->statement, err))
		return false;
	out->values = write_values(f, w, dated, &out->n_values);
	return true;
}

/* The records and the copies of a CID have the same partition key, so one batch can hold both. */
static enum table batch_table(enum table table)
{
	return table == TABLE_PLACEMENTS_BY_CID ? TABLE_PINS_BY_CID : table;
}

/* ScyllaDB refuses USING TIMESTAMP more than three days ahead of its clock, though it accepts any
 * timestamp of a whole request. */
static bool may_date(struct store_scylla *s, uint64_t version)
{
	int64_t mono = clock_mono_us(s->clock), wall;
	struct err unknown; /* writes of different versions then go separately */

	if (s->database_ahead_us == 0 && mono >= s->database_ask_at) {
		s->database_ask_at = mono + US_PER_MIN;
		if (raw_time(s->db, &wall, &unknown))
			s->database_ahead_us = wall - mono;
	}
	return s->database_ahead_us != 0 &&
	       version < (uint64_t)(mono + s->database_ahead_us + US_PER_DAY);
}

/* Whether a write can join the batch of `first`, which has the lowest version of its partition. */
static bool goes_along(struct store_scylla *s, const struct store_write *first,
		       const struct store_write *w)
{
	struct stripes *stripes = s->statements.stripes;

	return batch_table(w->table) == batch_table(first->table) && w->kind != WRITE_ADD &&
	       stripes_token(stripes, w->table, w->row) ==
		       stripes_token(stripes, first->table, first->row) &&
	       (w->version == first->version || may_date(s, w->version));
}

/* Writes the first of `n`, and those behind it that can go along; *done tells how many. */
static bool write_in_flight(struct flight *f, const struct store_write *w, size_t n, int64_t at,
			    size_t *done, struct err *err)
{
	const size_t most = n < BATCH_MAX ? n : BATCH_MAX;
	struct cql_batch_item *items = arena_new_array(f->mem, struct cql_batch_item, most);
	struct cql_call call = { .idempotent = true, .across_tables = true, .timestamp_us = at };
	const bool merges = write_merger_applies(w->table) && may_date(f->store, (uint64_t)at);
	size_t bytes = 0, i = 0;

	assert(at > 0); /* a time-stamp */
	do {
		struct store_write each = w[i];

		each.version = each.version ? each.version : (uint64_t)at;
		if (!write_item(f, &each, merges || w[i].version != w->version, &items[i], err))
			return false;
		bytes += items[i++].values.len;
	} while (i < most && bytes < BATCH_BYTES && goes_along(f->store, w, &w[i]));
	*done = i;
	if (merges)
		return take_off_merged(f,
				       (struct merged_part){ .partition = partition_of(f, w),
							     .items = items,
							     .n_items = i },
				       err);
	call_set_items(&call, items, i);
	return take_off(f, call, NULL, err);
}

static bool keep_total(void *ctx, const void *row)
{
	const struct owner_total *stored = row;
	struct owner_total *total = ctx;

	total->pins = stored->pins;
	total->bytes = stored->bytes;
	return false;
}

/* As totals_hold(), but what is not known is read. */
static bool hold_total(struct store_scylla *s, const struct owner_total *key, struct err *err)
{
	pthread_mutex_t *adding = &s->adding[slice_hash(key->owner) % ADDING];
	struct store_query q = { TABLE_OWNER_TOTALS, key, 3, .limit = 1 };
	bool ok = true;

	if (totals_hold(s->totals, key))
		return true;
	pthread_mutex_lock(adding);
	while (ok && !totals_hold(s->totals, key)) {
		struct owner_total stored = *key;

		stored.pins = stored.bytes = 0;
		ok = scylla_read(&s->backend, &q, keep_total, &stored, err);
		if (ok)
			totals_tell(s->totals, &stored);
	}
	pthread_mutex_unlock(adding);
	return ok;
}

struct additions { /* to totals, each once */
	struct addition *at;
	size_t n, cap;
};

static void sum_up(struct additions *all, const struct owner_total *more, struct arena *mem)
{
	for (size_t i = 0; i < all->n; i++) {
		struct owner_total *t = &all->at[i].more;

		if (row_key_cmp(TABLE_OWNER_TOTALS, t, more, 3) != 0)
			continue;
		t->pins = (int64_t)((uint64_t)t->pins + (uint64_t)more->pins);
		t->bytes = (int64_t)((uint64_t)t->bytes + (uint64_t)more->bytes);
		return;
	}
	all->at = arena_grow(mem, all->at, all->n, &all->cap, sizeof(*all->at));
	all->at[all->n++] = (struct addition){ .more = *more };
}

static int compare_additions(const void *a, const void *b)
{
	return row_key_cmp(TABLE_OWNER_TOTALS, &((const struct addition *)a)->more,
			   &((const struct addition *)b)->more, 3);
}

/* Holds the rows of the first owner and writer among the `n` additions at `a`, as one batch. */
static bool hold_batch(struct flight *f, struct addition *a, size_t n, struct err *err)
{
	const struct owner_total first = a->more;
	const uint16_t writer =
		stripes_next_writer(f->store->statements.stripes, first.owner, first.writer,
				    clock_wall_us(f->store->clock) / US_PER_MS);

	for (size_t i = 0; i < n && i < TOTAL_STATUSES; i++) {
		if (row_key_cmp(TABLE_OWNER_TOTALS, &a[i].more, &first, 2) != 0)
			break;
		a[i].more.writer = writer;
		a[i].held = hold_total(f->store, &a[i].more, err);
		if (!a[i].held)
			return false;
		a->n_batch++;
	}
	return true;
}

/* From now on other callers write these sums as well. */
static bool batch_in_flight(struct flight *f, struct addition *a, struct err *err)
{
	struct cql_batch_item *items = arena_new_array(f->mem, struct cql_batch_item, a->n_batch);
	uint32_t *rows = arena_new_array(f->mem, uint32_t, a->n_batch);
	struct owner_total more[TOTAL_STATUSES], sums[TOTAL_STATUSES];
	struct cql_call call = { .idempotent = true };
	struct store_write w = { .table = TABLE_OWNER_TOTALS };
	bool merges;

	for (size_t k = 0; k < a->n_batch; k++) {
		more[k] = a[k].more;
		a[k].added = true;
	}
	totals_add_together(f->store->totals, more, a->n_batch, clock_wall_us(f->store->clock),
			    sums, &call.timestamp_us);
	w.version = (uint64_t)call.timestamp_us;
	merges = may_date(f->store, w.version);
	for (size_t k = 0; k < a->n_batch; k++) {
		w.row = &sums[k];
		rows[k] = (uint32_t)sums[k].writer << 8 | sums[k].status;
		if (!write_item(f, &w, merges, &items[k], err))
			return false;
	}
	if (merges)
		return take_off_merged(f,
				       (struct merged_part){ .partition = partition_of(f, &w),
							     .items = items,
							     .n_items = a->n_batch,
							     .rows = rows,
							     .version = call.timestamp_us },
				       err);
	call_set_items(&call, items, a->n_batch);
	return take_off(f, call, NULL, err);
}

/* Nothing is added before all rows are held, and before the lease is known to allow the write. */
static bool totals_in_flight(struct flight *f, struct additions *all, struct err *err)
{
	if (all->n == 0)
		return true;
	qsort(all->at, all->n, sizeof(*all->at), compare_additions);
	for (size_t i = 0; i < all->n; i += all->at[i].n_batch)
		if (!hold_batch(f, &all->at[i], all->n - i, err))
			return false;
	if (!may_write(f->store, err))
		return false;
	for (size_t i = 0; i < all->n; i += all->at[i].n_batch)
		if (!make_room(f, err) || !batch_in_flight(f, &all->at[i], err))
			return false;
	return true;
}

struct placed_write {
	const struct store_write *write;
	int64_t token;
};

static int compare_placed(const void *a, const void *b)
{
	const struct placed_write *x = a, *y = b;

	if (batch_table(x->write->table) != batch_table(y->write->table))
		return batch_table(x->write->table) < batch_table(y->write->table) ? -1 : 1;
	if (x->token != y->token)
		return x->token < y->token ? -1 : 1;
	if (x->write->version != y->write->version)
		return x->write->version < y->write->version ? -1 : 1;
	return (x->write > y->write) - (x->write < y->write);
}

/* Reorders writes so that those which can share a batch are adjacent. */
static const struct store_write *by_partition(struct flight *f, const struct store_write *writes,
					      size_t n)
{
	struct placed_write *placed = arena_new_array(f->mem, struct placed_write, n);
	struct store_write *sorted = arena_new_array(f->mem, struct store_write, n);

	for (size_t i = 0; i < n; i++)
		placed[i] = (struct placed_write){ &writes[i],
						   stripes_token(f->store->statements.stripes,
								 writes[i].table, writes[i].row) };
	qsort(placed, n, sizeof(*placed), compare_placed);
	for (size_t i = 0; i < n; i++)
		sorted[i] = *placed[i].write;
	return sorted;
}

/* Deletes a record of event_log from every stripe that may hold it. */
static bool delete_copies(struct store_scylla *s, const struct store_write *w, struct arena *mem,
			  struct err *err)
{
	const struct table_schema *schema = table_schema(w->table);
	const struct layout_statement what = statement_for(w, false);
	const struct log_copies copies = log_copies_of(s->statements.stripes, w->row);
	const int64_t token = layout_tokens(w->table, w->row, schema->n_key).first;
	const struct cql_call call = { .idempotent = true,
				       .timestamp_us = w->version ? (int64_t)w->version : date(s) };

	for (size_t i = 0; i < copies.n; i++) {
		struct cql_rows none;
		VALUES v = { 0 };

		values_add_place(&v, layout_in_stripe(w->table, token, copies.stripes[i]));
		for (unsigned k = 0; k < schema->n_key; k++)
			values_add_column(&v, &schema->columns[k], w->row);
		if (!may_write(s, err) ||
		    !statement_run(&s->statements, &what, &v, call, mem, &none, err))
			return false;
	}
	return true;
}

/* An append does not wait for fresh stripe counts, because readers find it under an older count too. */
static bool prepare_record(struct flight *f, const struct store_write *w, struct err *err)
{
	const struct event_row *record = w->row;
	struct store_scylla *s = f->store;

	if (w->kind == WRITE_DELETE && !has_stream_stripes(s, record, err))
		return false;
	if (log_stripe_count(s->statements.stripes, record->stream, INT64_MAX) == 1)
		return true;
	if (scylla_upgrade_finished(&s->backend, UPGRADE_FROM_SCHEMA_7))
		stripes_enable_logs(s->statements.stripes);
	return w->kind != WRITE_DELETE || delete_copies(s, w, f->mem, err);
}

/* Totals are left for the end. */
static bool writes_in_flight(struct flight *f, const struct store_write *writes, size_t n,
			     struct additions *totals, struct err *err)
{
	size_t done;

	if (n == 0)
		return true;
	for (size_t i = 0; i < n; i++)
		if (writes[i].table == TABLE_EVENT_LOG
			    ? !prepare_record(f, &writes[i], err)
			    : !prepare_write(f->store, writes[i].table, err))
			return false;
	writes = by_partition(f, writes, n);
	for (size_t i = 0; i < n; i += done) {
		const struct store_write *w = &writes[i];

		done = 1;
		if (w->kind == WRITE_ADD)
			sum_up(totals, w->row, f->mem);
		else if (!write_in_flight(f, w, n - i,
					  w->version ? (int64_t)w->version : date(f->store), &done,
					  err))
			return false;
	}
	return true;
}

/* All concurrently. */
static bool carry_out(struct store_scylla *s, const struct store_write *writes, size_t n_writes,
		      const struct store_reading *readings, size_t n_readings, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct flight flight = { .store = s, .mem = mem }, *f = &flight;
	struct additions totals = { 0 };
	bool ok;

	f->cap = n_writes + n_readings < FLIGHT_MAX ? n_writes + n_readings : FLIGHT_MAX;
	f->calls = arena_new_array(mem, struct cql_call, f->cap);
	f->readings = arena_new_array(mem, struct reading, f->cap);
	f->parts = arena_new_array(mem, struct merged_part, n_writes < f->cap ? n_writes : f->cap);
	ok = writes_in_flight(f, writes, n_writes, &totals, err);
	for (size_t i = 0; ok && i < n_readings; i++)
		ok = read_in_flight(f, &readings[i], err);
	ok = ok && totals_in_flight(f, &totals, err) && land(f, err);
	for (size_t i = 0; i < totals.n && totals.at[i].held; i++)
		totals_let_go(s->totals, &totals.at[i].more, totals.at[i].added && !ok);
	if (ok) {
		spread_after_writes(&s->spread, writes, n_writes);
		tombstones_cover(&s->tombstones, writes, n_writes);
	}
	return answered(ok, err);
}

static bool scylla_together(struct store_backend *b, const struct store_write *writes,
			    size_t n_writes, const struct store_reading *readings,
			    size_t n_readings, struct err *err)
{
	if (n_writes == 0 && n_readings == 1) /* which may be known: may_be_there() */
		return scylla_read(b, readings->query, readings->each, readings->ctx, err);
	return carry_out(scylla_of(b), writes, n_writes, readings, n_readings, err);
}

static bool scylla_write(struct store_backend *b, const struct store_write *writes, size_t n,
			 struct err *err)
{
	return scylla_together(b, writes, n, NULL, 0, err);
}

/* ---- the rest ---------------------------------------------------------------------------- */

static bool takes_instance(const struct lease *before, const struct lease *after)
{
	return slice_starts_with(after->name, INSTANCE_LEASE) &&
	       (!before || !slice_eq(before->holder, after->holder));
}

static bool scylla_swap(struct store_backend *b, enum table table, const void *expected,
			const void *row, bool *done, struct err *err)
{
	struct store_scylla *s = scylla_of(b);
	bool ok = (table == TABLE_LEASES || may_write(s, err)) && prepare_write(s, table, err) &&
		  swap_row(&s->statements, s->serial, table, expected, row, done, err);

	/* Until now another process could take itself to be alone, and add stripes at once. */
	if (table == TABLE_LEASES && row && takes_instance(expected, row))
		stripe_table_invalidate(&s->stripe_table);
	return answered(ok, err);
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
					   .timestamp_us = date(s) };
		if (!statement_of(&s->statements, &what, &calls[n].statement, err))
			return false;
	}
	return n == 0 || (may_write(s, err) && cql_run_all(s->db, calls, n, mem, none, err));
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
					 .page_size = FLIGHT_MAX,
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

		if (!has_stream_stripes(s, key, err))
			return answered(false, err);
		count = log_stripe_count(s->statements.stripes, key->stream, INT64_MAX);
	}
	for (unsigned i = 0; from < to && i < count; i++) {
		uint8_t stripe = (uint8_t)(i * (STRIPES_MAX / count));

		if (!drop_range(s, table, first, layout_in_stripe(table, from, stripe),
				layout_in_stripe(table, to, stripe), err))
			return answered(false, err);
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

	fn(ctx, may_write(scylla_of(b), &err) ? NULL : &err);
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
	.upgrade_finished = scylla_upgrade_finished,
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

bool store_scylla_open(const struct store_scylla_options *options, struct store_backend **out,
		       struct err *err)
{
	struct store_scylla *s;
	bool finished;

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
	    !(options->create
		      ? tables_make(s->db, s->keyspace, options->replication, options->stop, err)
		      : tables_find(s->db, s->keyspace, err))) {
		scylla_close(&s->backend);
		return grants_explain(err);
	}
	if ((!options->while_loading && !loading_check_unlocked(s->db, s->keyspace, err)) ||
	    !tables_finished(s->db, s->keyspace, TABLES_NEW_ROWS, &finished, err) ||
	    !attach(s, options, err)) {
		scylla_close(&s->backend);
		return grants_explain(err);
	}
	s->finished[UPGRADE_FROM_SCHEMA_5] = finished;
	*out = &s->backend;
	return true;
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
