#include "migrate/move_rows.h"

#include <stdlib.h>

#include "service/deny.h"
#include "store/event_log.h"
#include "store/schema.h"

#define EVENTS_PAGE 1000

static const enum table tables[] = { TABLE_DOCUMENTS, TABLE_EVENT_LOG, TABLE_DENY_LIST,
				     TABLE_OP_DEDUP };

const char *move_table_name(unsigned i)
{
	return i < ARRAY_LEN(tables) ? table_schema(tables[i])->name : NULL;
}

bool move_table_named(struct slice name, enum table *out)
{
	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		*out = tables[i];
		if (slice_eq_str(name, table_schema(*out)->name))
			return true;
	}
	return false;
}

const char *row_outcome_name(unsigned outcome)
{
	static const char *const names[] = { [ROW_MISSING] = "missing",
					     [ROW_SAME] = "same",
					     [ROW_DIFFERENT] = "different",
					     [ROW_UNREADABLE] = "unreadable" };

	return outcome < ARRAY_LEN(names) ? names[outcome] : NULL;
}

/* ---- events ---- */

struct wanted_event {
	const struct event_row *row;
	enum row_outcome *was;
};

static int event_order(const struct event_row *a, const struct event_row *b)
{
	return row_key_cmp(TABLE_EVENT_LOG, a, b, table_schema(TABLE_EVENT_LOG)->n_key);
}

static int by_key(const void *a, const void *b)
{
	return event_order(((const struct wanted_event *)a)->row,
			   ((const struct wanted_event *)b)->row);
}

static bool same_shard(const struct event_row *a, const struct event_row *b)
{
	return slice_eq(a->stream, b->stream) && a->shard == b->shard;
}

/* Walks one shard beside its wanted events, which are in order. */
static bool find_events(struct store *store, const struct wanted_event *wanted, size_t n,
			struct err *err)
{
	struct event_query query = { wanted->row->stream, wanted->row->shard, wanted->row->at,
				     wanted[n - 1].row->at, .limit = EVENTS_PAGE };
	const struct wanted_event *end = wanted + n;
	CLEANUP(arena_free) struct arena *mem = NULL;
	const struct event_row **rows;

	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the position */

		mem = arena_new();
		if (!store_events(store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			query.after = rows[i];
			while (wanted < end && event_order(wanted->row, rows[i]) < 0)
				wanted++;
			if (wanted < end && event_order(wanted->row, rows[i]) == 0)
				*wanted->was = row_eq(TABLE_EVENT_LOG, wanted->row, rows[i])
						       ? ROW_SAME
						       : ROW_DIFFERENT;
		}
	} while (n == query.limit);
	return true;
}

static bool move_events(const struct move_target *t, void *const *rows, size_t n,
			enum row_outcome *was, struct arena *mem, struct err *err)
{
	struct wanted_event *wanted = arena_new_array(mem, struct wanted_event, n);
	struct event_row *missing = arena_new_array(mem, struct event_row, n);
	size_t n_missing = 0;

	for (size_t i = 0; i < n; i++) {
		const struct event_row *row = rows[i];

		if (row->stream.len == 0 || row->shard >= EVENT_SHARDS || row->at < 0 ||
		    row->hour != row->at / US_PER_H)
			return err_set(err, ERR_INVALID,
				       "An imported event has an invalid stream, shard or time.");
		wanted[i] = (struct wanted_event){ row, &was[i] };
		was[i] = ROW_MISSING;
	}
	qsort(wanted, n, sizeof(*wanted), by_key);
	for (size_t first = 0, i = 1; i <= n; i++) {
		if (i < n && same_shard(wanted[first].row, wanted[i].row))
			continue;
		if (!find_events(t->docs.store, wanted + first, i - first, err))
			return false;
		first = i;
	}
	for (size_t i = 0; i < n && t->write; i++)
		if (was[i] == ROW_MISSING)
			missing[n_missing++] = *(const struct event_row *)rows[i];
	return n_missing == 0 || store_append(t->docs.store, missing, n_missing, err);
}

/* ---- rows of which any with the same key will do ---- */

static bool is_valid(enum table table, const void *row)
{
	const struct op_dedup *op = row;
	const struct deny *deny = row;

	if (table == TABLE_OP_DEDUP)
		return owner_valid(op->owner) && op->op_id.len > 0 && op->state == OP_DONE;
	return deny->digest.len == DENY_DIGEST_LEN || deny->digest.len == DENY_DIGEST_LEN + 1;
}

static bool move_keyed(const struct move_target *t, enum table table, void *const *rows, size_t n,
		       enum row_outcome *was, struct arena *mem, struct err *err)
{
	struct deny *denials = arena_new_array(mem, struct deny, n);
	struct store *store = t->docs.store;
	size_t n_denials = 0;

	for (size_t i = 0; i < n; i++) {
		const void *has;

		if (!is_valid(table, rows[i]))
			return err_set(err, ERR_INVALID, "An imported row of %s is invalid.",
				       table_schema(table)->name);
		if (!store_row(store, table, rows[i], mem, &has, err))
			return false;
		was[i] = has ? ROW_SAME : ROW_MISSING;
		if (has || !t->write)
			continue;
		if (table == TABLE_DENY_LIST)
			denials[n_denials++] = *(const struct deny *)rows[i];
		else if (!store_swap_row(store, table, NULL, rows[i], &(bool){ false }, err))
			return false;
	}
	return n_denials == 0 || deny_add_all(store, denials, n_denials, mem, &(size_t){ 0 }, err);
}

static bool move_once(const struct move_target *t, enum table table, void *const *rows, size_t n,
		      enum row_outcome *was, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (table == TABLE_EVENT_LOG)
		return move_events(t, rows, n, was, mem, err);
	if (table != TABLE_DOCUMENTS)
		return move_keyed(t, table, rows, n, was, mem, err);
	for (size_t i = 0; i < n; i++)
		if (!move_document(t, rows[i], &was[i], err))
			return false;
	return true;
}

/* The target's own jobs may take up a document of a queue, or expire one, as soon as it is there. */
static bool may_change_at_once(enum table table, const struct document *doc)
{
	return table == TABLE_DOCUMENTS &&
	       (doc->expires_at != 0 ||
		move_is_work_in_progress(document_kind_of(document_schema_find(doc->kind))));
}

bool move_rows(const struct move_target *target, enum table table, void *const *rows, size_t n,
	       enum row_outcome *was, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	enum row_outcome *is = arena_new_array(mem, enum row_outcome, n);
	void **written = arena_new_array(mem, void *, n);
	struct move_target reader = *target;
	size_t n_written = 0;

	if (!move_once(target, table, rows, n, was, err))
		return false;
	for (size_t i = 0; i < n && target->write; i++)
		if (was[i] == ROW_MISSING && !may_change_at_once(table, rows[i]))
			written[n_written++] = rows[i];
	reader.write = reader.replace = false;
	if (!move_once(&reader, table, written, n_written, is, err))
		return false;
	for (size_t i = 0; i < n_written; i++)
		if (is[i] != ROW_SAME)
			return err_set(err, ERR_UNAVAILABLE,
				       "an imported row of %s differs from what was written",
				       table_schema(table)->name);
	return true;
}
