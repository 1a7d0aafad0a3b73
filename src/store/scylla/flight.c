#include "store/scylla/flight.h"

#include <assert.h>
#include <stdlib.h>

#include "base/map.h"
#include "store/scylla/layout.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/merge.h"
#include "store/scylla/merged_writes.h"
#include "store/scylla/raw.h"
#include "store/scylla/totals.h"

#define FLIGHT_MAX 256 /* calls that one caller has under way at once */

struct addition { /* to a total */
	struct owner_total more;
	/* Of the first of a set (totals.h): */
	size_t n_batch; /* how many are written with it; 0: the set is not held */
	int64_t at;     /* the timestamp of their write; 0: they are not added yet */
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

	assert(!w->is_immutable || w->group == 0);
	if (dated && !layout_dates_last(&what))
		values_add_number(&v, (int64_t)w->version);
	/* An UPDATE names the values first. */
	if (!deletes && w->group)
		values_add_group(&v, w->table, w->group, w->row);
	values_add_key(&v, f->store->statements.stripes, w->table, w->row);
	if (!deletes && w->is_immutable)
		values_add_sparse(&v, w->table, w->row);
	else if (!deletes && !w->group)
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
	if (!scylla_may_write(f->store, err))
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

	if (!scylla_prepare_read(f->store, what->query, err))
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
	const struct owner_total *total = row;
	struct stored_sums *stored = ctx;

	stored->pins[total->status] = total->pins;
	stored->bytes[total->status] = total->bytes;
	return true;
}

/* As totals_hold(), but what is not known is read. */
static bool hold_total(struct store_scylla *s, const struct owner_total *key, struct err *err)
{
	pthread_mutex_t *adding = &s->adding[slice_hash(key->owner) % ADDING];
	const struct store_query q = { .table = TABLE_OWNER_TOTALS, .equal = key, .n_equal = 2 };
	bool ok = true;

	if (totals_hold(s->totals, key))
		return true;
	pthread_mutex_lock(adding);
	while (ok && !totals_hold(s->totals, key)) {
		struct stored_sums stored = { 0 };

		ok = scylla_read(&s->backend, &q, keep_total, &stored, err);
		if (ok)
			totals_tell(s->totals, key, &stored);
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
	size_t n_batch = 0;

	while (n_batch < n && row_key_cmp(TABLE_OWNER_TOTALS, &a[n_batch].more, &first, 2) == 0)
		a[n_batch++].more.writer = writer;
	if (!hold_total(f->store, &a->more, err))
		return false;
	a->n_batch = n_batch;
	return true;
}

/* From now on other callers write these sums as well. */
static bool batch_in_flight(struct flight *f, struct addition *a, struct err *err)
{
	struct owner_total more[TOTAL_STATUSES];
	struct store_write w = { .table = TABLE_OWNER_TOTALS };
	struct cql_call call = { .idempotent = true };
	struct cql_batch_item *items;
	struct totals_write sums;
	uint32_t *rows;
	bool merges;

	assert(a->n_batch > 0 && a->n_batch <= TOTAL_STATUSES);
	for (size_t k = 0; k < a->n_batch; k++)
		more[k] = a[k].more;
	sums = totals_add(f->store->totals, more, a->n_batch, clock_wall_us(f->store->clock));
	a->at = call.timestamp_us = sums.at;
	w.version = (uint64_t)sums.at;
	w.row = sums.rows;
	merges = may_date(f->store, w.version);
	items = arena_new_array(f->mem, struct cql_batch_item, sums.n);
	rows = arena_new_array(f->mem, uint32_t, sums.n);
	for (size_t k = 0; k < sums.n; k++) {
		w.row = &sums.rows[k];
		rows[k] = (uint32_t)sums.rows[k].writer << 8 | sums.rows[k].status;
		if (!write_item(f, &w, merges, &items[k], err))
			return false;
	}
	if (merges)
		return take_off_merged(f,
				       (struct merged_part){ .partition = partition_of(f, &w),
							     .items = items,
							     .n_items = sums.n,
							     .rows = rows,
							     .version = sums.at },
				       err);
	call_set_items(&call, items, sums.n);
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
	if (!scylla_may_write(f->store, err))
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
				       .timestamp_us = w->version ? (int64_t)w->version
								  : scylla_next_timestamp(s) };

	for (size_t i = 0; i < copies.n; i++) {
		struct cql_rows none;
		VALUES v = { 0 };

		values_add_place(&v, layout_in_stripe(w->table, token, copies.stripes[i]));
		for (unsigned k = 0; k < schema->n_key; k++)
			values_add_column(&v, &schema->columns[k], w->row);
		if (!scylla_may_write(s, err) ||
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

	if (w->kind == WRITE_DELETE && !scylla_has_stream_stripes(s, record, err))
		return false;
	if (log_stripe_count(s->statements.stripes, record->stream, INT64_MAX) == 1)
		return true;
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
			    : !scylla_prepare_write(f->store, writes[i].table, err))
			return false;
	writes = by_partition(f, writes, n);
	for (size_t i = 0; i < n; i += done) {
		const struct store_write *w = &writes[i];

		done = 1;
		if (w->kind == WRITE_ADD)
			sum_up(totals, w->row, f->mem);
		else if (!write_in_flight(f, w, n - i,
					  w->version ? (int64_t)w->version
						     : scylla_next_timestamp(f->store),
					  &done, err))
			return false;
	}
	return true;
}

bool flight_run(struct store_scylla *s, const struct store_write *writes, size_t n_writes,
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
	for (size_t i = 0; i < totals.n && totals.at[i].n_batch > 0; i += totals.at[i].n_batch)
		totals_let_go(s->totals, &totals.at[i].more, totals.at[i].at, ok);
	if (ok) {
		spread_after_writes(&s->spread, writes, n_writes);
		tombstones_cover(&s->tombstones, writes, n_writes);
	}
	return scylla_answered(ok, err);
}
