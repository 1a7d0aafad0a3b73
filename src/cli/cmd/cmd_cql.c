/* cmd_cql.c -- `pinfold cql`: statements to the cluster that the configuration names. */
#include <inttypes.h>
#include <strings.h>

#include "cli/commands.h"
#include "cli/cql_session.h"
#include "cli/table.h"
#include "cql/text.h"
#include "cql/trace.h"
#include "json/json_writer.h"

#define PAGE_ROWS 100

/* Whole numbers and truth values as such, all else as text. */
static void put_json(struct json_writer *w, const struct cql_column *column, struct slice cell)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	int64_t n;
	bool flag;

	if (cql_is_null(cell)) {
		json_null_value(w);
	} else if (column->type == CQL_BOOLEAN && cell.len > 0 && cql_get_bool(cell, &flag)) {
		json_bool(w, flag);
	} else if ((column->type == CQL_TINYINT || column->type == CQL_SMALLINT ||
		    column->type == CQL_INT || column->type == CQL_BIGINT ||
		    column->type == CQL_COUNTER) &&
		   cell.len > 0 && cql_get_int(cell, &n)) {
		json_i64(w, n);
	} else {
		cql_put_cell_text(column, cell, &text);
		json_str(w, buf_slice(&text));
	}
}

static void print_json_row(const struct cql_column *columns, const struct slice *cells, size_t n)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_object(&w);
	for (size_t i = 0; i < n; i++) {
		json_key_slice(&w, columns[i].name);
		put_json(&w, &columns[i], cells[i]);
	}
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

static void print_json_rows(struct cql_rows *rows, const struct cql_column *columns, size_t n,
			    struct arena *mem)
{
	struct slice *cells = arena_new_array(mem, struct slice, n);

	while (cql_next_row(rows, cells, n))
		print_json_row(columns, cells, n);
}

/* `widths` as table_piece() takes it. */
static void print_table(struct cql_rows *rows, const struct cql_column *columns, size_t n,
			unsigned widths[TABLE_PIECE_LEN], struct arena *mem)
{
	const char *texts[TABLE_COLUMNS_MAX];
	struct slice cells[TABLE_COLUMNS_MAX];
	struct table *table;

	for (size_t i = 0; i < n; i++)
		texts[i] = arena_printf(mem, "%.*s", SLICE_FMT(columns[i].name));
	table = table_new(mem, texts, n);
	table_piece(table, widths);
	while (cql_next_row(rows, cells, n)) {
		for (size_t i = 0; i < n; i++) {
			CLEANUP(buf_free) struct buf text = { 0 };

			cql_put_cell_text(&columns[i], cells[i], &text);
			texts[i] = arena_printf(mem, "%.*s", SLICE_FMT(buf_slice(&text)));
		}
		table_add(table, texts, 0, TONE_PLAIN);
	}
	table_print(table);
}

/* Of a conditional statement the answer alone tells the columns; else it may leave them out. */
static const struct cql_column *columns_of(const struct cql_call *call, const struct cql_rows *rows,
					   struct arena *mem, size_t *n)
{
	struct cql_columns told =
		rows->columns.told ? rows->columns : *cql_statement_columns(call->statement);
	struct cql_column *columns = arena_new_array(mem, struct cql_column, told.n + 1);

	*n = 0;
	while (cql_next_column(&told, &columns[*n]))
		++*n;
	return columns;
}

static void print_page(const struct cql_call *call, struct cql_rows *rows, bool json,
		       unsigned widths[TABLE_PIECE_LEN], struct arena *mem)
{
	size_t n;
	const struct cql_column *columns = columns_of(call, rows, mem, &n);

	if (json) {
		print_json_rows(rows, columns, n, mem);
		return;
	}
	if (n > TABLE_COLUMNS_MAX && widths[0] == 0)
		fprintf(stderr,
			"pinfold: showing the first %d of %zu columns; use --json for all\n",
			TABLE_COLUMNS_MAX, n);
	if (n > 0)
		print_table(rows, columns, n < TABLE_COLUMNS_MAX ? n : TABLE_COLUMNS_MAX, widths,
			    mem);
}

static void print_json_trace(const struct cql_trace *trace)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_object(&w);
	json_key_cstr(&w, "coordinator", trace->coordinator);
	json_key_i64(&w, "duration_us", trace->duration_us);
	json_key(&w, "events");
	json_begin_array(&w);
	for (size_t i = 0; i < trace->n; i++) {
		json_begin_object(&w);
		json_key_i64(&w, "after_us", trace->events[i].after_us);
		json_key_cstr(&w, "node", trace->events[i].node);
		json_key_cstr(&w, "thread", trace->events[i].thread);
		json_key_cstr(&w, "activity", trace->events[i].activity);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

/* What the nodes did for the first page. */
static bool print_trace(struct cql *db, struct slice id, bool json, struct err *err)
{
	static const char *const heads[] = { ">ELAPSED US", "NODE", "THREAD", "ACTIVITY" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	struct cql_trace trace;

	if (!id.ptr)
		return err_set(err, ERR_UNAVAILABLE, "the server recorded no trace");
	if (!cql_trace_read(db, id, mem, &trace, err))
		return false;
	if (json) {
		print_json_trace(&trace);
		return true;
	}
	for (size_t i = 0; i < trace.n; i++) {
		const struct cql_trace_event *e = &trace.events[i];
		const char *after = arena_printf(mem, "%" PRIi64, e->after_us);

		table_add(table, (const char *[]){ after, e->node, e->thread, e->activity }, 0,
			  TONE_PLAIN);
	}
	printf("\n%s took %" PRIi64 " us:\n", trace.coordinator, trace.duration_us);
	table_print(table);
	return true;
}

static bool run(struct cql *db, const char *text, bool json, bool traced, struct err *err)
{
	struct cql_call call = { .values = SLICE_LIT(""), .page_size = PAGE_ROWS, .trace = traced };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice trace = { 0 };
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	struct arena *page = NULL;
	struct cql_rows rows;
	bool ok;

	/* The keyspace of traces may have more replicas than there are nodes, and so no quorum. */
	if (strcasestr(text, "FROM system_traces."))
		call.consistency = CQL_ONE;
	if (!cql_prepare(db, text, &call.statement, err))
		return false;
	do {
		struct arena *next = arena_new();

		ok = cql_run(db, &call, next, &rows, err);
		arena_free(page); /* which had the paging state */
		page = next;
		if (ok)
			print_page(&call, &rows, json, widths, page);
		if (ok && call.trace && rows.trace.ptr)
			trace = arena_copy(mem, rows.trace);
		call.trace = false;
		call.paging_state = ok ? rows.paging_state : (struct slice){ 0 };
	} while (call.paging_state.ptr);
	arena_free(page);
	return ok && (!traced || print_trace(db, trace, json, err));
}

/* What defines something has no rows, and not every server prepares it. */
static bool defines(const char *text)
{
	static const char *const verbs[] = { "CREATE ",   "ALTER ", "DROP ",
					     "TRUNCATE ", "GRANT ", "REVOKE " };

	for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
		if (strncasecmp(text, verbs[i], strlen(verbs[i])) == 0)
			return true;
	return false;
}

enum exit_code cmd_cql(struct invocation *in)
{
	const char *text = in->args[0] + strspn(in->args[0], " \t\n");
	CLEANUP(cql_close) struct cql *db = NULL;
	struct config config;
	bool traced = is_given(in, "trace");
	struct err err;
	enum exit_code code;

	if (traced && defines(text))
		return usage_error(in,
				   "--trace works only with statements that read or write rows");
	code = cluster_cql_open(in, &db, &config);
	if (code)
		return code;
	if (defines(text) ? cql_execute(db, text, &err)
			  : run(db, text, is_given(in, "json"), traced, &err))
		return EXIT_DONE;
	fprintf(stderr, "pinfold: %s\n", err.text);
	return EXIT_FAILED;
}
