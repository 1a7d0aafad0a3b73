#include "store/scylla/upgrade_copy.h"

#include <assert.h>

#include "base/log.h"
#include "cql/token.h"
#include "store/scylla/raw.h"
#include "store/scylla/tables.h"

#define PAGE_ROWS   1000
#define WRITES_MAX  128 /* in flight */
#define COLUMNS_MAX 64
#define SPLIT       64
#define NO_TIME     1 /* of a row without values: any deletion is newer */

struct field { /* a column that both tables have */
	const char *name;
	const struct column *column; /* NULL: `turn` */
	uint8_t group;
	bool key, timed; /* timed: its write time is selected */
};

struct scanner {
	struct table_scan *scan;
	const struct table_schema *schema;
	struct arena *mem;
	struct field fields[COLUMNS_MAX];
	size_t n_fields, n_timed;
	const char *select;
	struct cql_statement *writes[GROUPS];
	/* The partition that is being read. */
	int64_t token;
	uint64_t rows, checksum;
	/* The page that is being read. */
	struct arena *page;
	struct cql_call calls[WRITES_MAX];
	size_t n_calls;
};

static uint8_t first_group(const struct scanner *s)
{
	return s->schema->n_groups > 1;
}

static uint8_t last_group(const struct scanner *s)
{
	return s->schema->n_groups > 1 ? s->schema->n_groups : 0;
}

/* ---- statements -------------------------------------------------------------------------- */

static bool find_fields(struct scanner *s, struct err *err)
{
	const struct table_scan *scan = s->scan;
	struct cql_rows old;

	if (!tables_columns(scan->db, scan->keyspace, s->schema->name, s->mem, &old, err))
		return false;
	if (old.n == 0)
		return err_set(err, ERR_CORRUPT,
			       "a table that the upgrade must copy does not exist");
	assert(s->schema->n_columns < COLUMNS_MAX);
	for (unsigned i = 0; i < s->schema->n_columns; i++) {
		const struct column *c = &s->schema->columns[i];
		bool key = i < s->schema->n_key;
		bool timed = !key && c->kind != COLUMN_LIST && c->kind != COLUMN_MAP;

		if (!key && !tables_has_column(old, c->name))
			continue;
		s->fields[s->n_fields++] = (struct field){ c->name, c, c->group, key, timed };
		s->n_timed += timed;
	}
	if (layout_has_turn(scan->table))
		s->fields[s->n_fields++] = (struct field){ "turn", .group = first_group(s) };
	return true;
}

static void make_select(struct scanner *s)
{
	CLEANUP(buf_free) struct buf names = { 0 };

	for (size_t i = 0; i < s->n_fields; i++)
		buf_printf(&names, ", \"%s\"", s->fields[i].name);
	for (size_t i = 0; i < s->n_fields; i++)
		if (s->fields[i].timed)
			buf_printf(&names, ", writetime(\"%s\")", s->fields[i].name);
	s->select = arena_printf(
		s->mem,
		"SELECT token(place)%.*s FROM %s.%s%s WHERE token(place) > ? AND token(place) <= ?",
		SLICE_FMT(buf_slice(&names)), s->scan->keyspace, s->schema->name,
		s->scan->of_new_table ? LAYOUT_SUFFIX : "");
}

/* As in layout.c, a row of several groups has no row marker: it exists while one of them does.
 * Either way the values come first, then the place and the key. */
static bool prepare_write(struct scanner *s, uint8_t group, struct err *err)
{
	CLEANUP(buf_free) struct buf values = { 0 }, keys = { 0 }, marks = { 0 };
	const char *table =
		arena_printf(s->mem, "%s.%s" LAYOUT_SUFFIX, s->scan->keyspace, s->schema->name);
	const char *text;

	for (size_t i = 0; i < s->n_fields; i++) {
		const struct field *f = &s->fields[i];

		if (f->key)
			buf_printf(&keys, group ? " AND \"%s\" = ?" : ", \"%s\"", f->name);
		else if (f->group == group)
			buf_printf(&values, group ? "\"%s\" = ?, " : "\"%s\", ", f->name);
		buf_add_str(&marks, ", ?");
	}
	if (group)
		text = arena_printf(s->mem, "UPDATE %s SET %.*s WHERE place = ?%.*s", table,
				    (int)values.len - 2, (const char *)values.ptr,
				    SLICE_FMT(buf_slice(&keys)));
	else
		text = arena_printf(s->mem, "INSERT INTO %s (%.*splace%.*s) VALUES (?%.*s)", table,
				    SLICE_FMT(buf_slice(&values)), SLICE_FMT(buf_slice(&keys)),
				    SLICE_FMT(buf_slice(&marks)));
	return cql_prepare(s->scan->db, text, &s->writes[group], err);
}

/* ---- rows -------------------------------------------------------------------------------- */

static bool flush(struct scanner *s, struct err *err)
{
	struct cql_rows none[WRITES_MAX];
	size_t n = s->n_calls;

	s->n_calls = 0;
	return n == 0 || cql_run_all(s->scan->db, s->calls, n, s->page, none, err);
}

/* A null would be written as a tombstone. */
static void add_cell(struct values *v, struct slice cell)
{
	if (cql_is_null(cell))
		cql_put_unset(&v->bytes);
	else
		cql_put_bytes(&v->bytes, cell);
	v->n++;
}

/* The store writes all cells of a group at one time.  0: it has none. */
static int64_t time_of(const struct scanner *s, const struct slice *cells, uint8_t group)
{
	const struct slice *times = cells + s->n_fields;
	int64_t latest = group ? 0 : NO_TIME;

	for (size_t i = 0; i < s->n_fields; i++) {
		int64_t time = 0;

		if (s->fields[i].timed && cql_get_int(*times++, &time) &&
		    s->fields[i].group == group && time > latest)
			latest = time;
	}
	return latest;
}

static bool take_group(struct scanner *s, const struct slice *cells, int64_t token, uint8_t group,
		       struct err *err)
{
	int64_t time = time_of(s, cells, group);
	VALUES v = { 0 };

	if (time == 0)
		return true;
	for (size_t i = 0; i < s->n_fields; i++)
		if (!s->fields[i].key && s->fields[i].group == group)
			add_cell(&v, cells[i]);
	values_add_place(&v, token);
	for (unsigned i = 0; i < s->schema->n_key; i++)
		add_cell(&v, cells[i]);
	s->checksum += (uint64_t)cql_token(buf_slice(&v.bytes)) * ((uint64_t)time << 1 | 1);
	if (!s->scan->copies)
		return true;
	s->calls[s->n_calls++] =
		(struct cql_call){ .statement = s->writes[group],
				   .values = arena_copy(s->page, buf_slice(&v.bytes)),
				   .n_values = v.n,
				   .idempotent = true,
				   .timestamp_us = time };
	return s->n_calls < WRITES_MAX || flush(s, err);
}

/* Everything up to the token `to` has been read. */
static void end_partition(struct scanner *s, int64_t to)
{
	s->scan->after = to;
	s->scan->rows += s->rows;
	s->scan->checksum += s->checksum;
	s->rows = s->checksum = 0;
}

/* A malformed cell is copied as it is, and `pinfold store check` reports it as before. */
static bool take_row(struct scanner *s, const struct slice *cells, struct err *err)
{
	const struct table_scan *scan = s->scan;
	void *row = arena_alloc(s->page, s->schema->row_size);
	bool well_formed = true;
	int64_t token = 0;

	if (!cql_get_int(*cells++, &token))
		return err_set(err, ERR_CORRUPT,
			       "the database returned a partition token that is not a number");
	if (s->rows > 0 && token != s->token)
		end_partition(s, s->token);
	s->token = token;
	s->rows++;
	for (size_t i = 0; i < s->n_fields; i++)
		if (s->fields[i].column)
			well_formed &= layout_get(s->fields[i].column, cells[i], row, s->page);
	if (!scan->of_new_table)
		token = stripes_token(scan->stripes, scan->table, row);
	for (uint8_t group = first_group(s); group <= last_group(s); group++)
		if (!take_group(s, cells, token, group, err))
			return false;
	return !scan->row || !well_formed || scan->row(scan->ctx, row, err);
}

/* ---- ranges ------------------------------------------------------------------------------ */

static bool take_page(struct scanner *s, struct cql_rows *rows, int64_t last, struct err *err)
{
	struct table_scan *scan = s->scan;
	struct slice cells[1 + 2 * COLUMNS_MAX];

	while (cql_next_row(rows, cells, (uint32_t)(1 + s->n_fields + s->n_timed)))
		if (!take_row(s, cells, err))
			return false;
	if (!rows->paging_state.ptr)
		end_partition(s, last);
	return flush(s, err) && (!scan->page || scan->page(scan->ctx, scan, err));
}

/* *too_heavy: the read failed, and a smaller one may not. */
static bool read_range(struct scanner *s, int64_t last, bool *too_heavy, struct err *err)
{
	CLEANUP(buf_free) struct buf state = { 0 };
	struct cql_call call = { .page_size = PAGE_ROWS };
	struct cql_rows rows;
	VALUES v = { 0 };

	*too_heavy = false;
	s->rows = s->checksum = 0;
	values_add_number(&v, s->scan->after);
	values_add_number(&v, last);
	do {
		arena_reset(s->page);
		if (!raw_run(s->scan->db, call, &v, s->page, &rows, err, "%s", s->select)) {
			*too_heavy = err->code == ERR_TOO_MUCH || raw_timed_out(err);
			return false;
		}
		if (!take_page(s, &rows, last, err))
			return false;
		state.len = 0;
		buf_add_slice(&state, rows.paging_state);
		call.paging_state = buf_slice(&state);
	} while (rows.paging_state.ptr);
	return true;
}

/* The sweep restores what a queue loses. */
static bool skip_partition(struct scanner *s, int64_t last, struct err *err)
{
	enum table table = s->scan->table;

	if (err->code != ERR_TOO_MUCH || (table != TABLE_WAKE && table != TABLE_PEER_OPEN))
		return false;
	log_warn("skipping a partition of %s: %s", s->schema->name, err->text);
	s->scan->after = last;
	return true;
}

static bool read_all(struct scanner *s, struct err *err)
{
	uint64_t span = UINT64_MAX;

	while (s->scan->after < INT64_MAX) {
		uint64_t left = (uint64_t)INT64_MAX - (uint64_t)s->scan->after;
		uint64_t size = span < left ? span : left;
		int64_t last = (int64_t)((uint64_t)s->scan->after + size);
		bool too_heavy;

		if (read_range(s, last, &too_heavy, err))
			span = size > UINT64_MAX / 2 ? UINT64_MAX : 2 * size;
		else if (too_heavy && size > 1)
			span = size / SPLIT + (size < SPLIT);
		else if (!too_heavy || !skip_partition(s, last, err))
			return false;
	}
	return true;
}

static bool prepare_and_read(struct scanner *s, struct err *err)
{
	if (!find_fields(s, err))
		return false;
	make_select(s);
	for (uint8_t group = first_group(s); s->scan->copies && group <= last_group(s); group++)
		if (!prepare_write(s, group, err))
			return false;
	return read_all(s, err);
}

bool table_scan(struct table_scan *scan, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new(), *page = arena_new();
	struct scanner *s = arena_new_of(mem, struct scanner);

	s->scan = scan;
	s->schema = table_schema(scan->table);
	s->mem = mem;
	s->page = page;
	return prepare_and_read(s, err) || err_wrap(err, "table %s", s->schema->name);
}
