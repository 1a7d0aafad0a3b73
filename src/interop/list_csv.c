/* list_csv.c -- delimited tables, read with libcsv.  The header says what each column holds. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "interop/flag_names.h"
#include "interop/list_parts.h"
#include "model/cid_ref.h"
#include "model/excerpt.h"

enum cell_kind {
	CELL_TARGET,
	CELL_TEXT,
	CELL_WORD,
	CELL_SWITCH,
	CELL_NUMBER,
	CELL_LIST,
	CELL_REPLICAS,
	CELL_EXPIRY,
	CELL_PAIRS,
	CELL_STATUS,
	CELL_UNPINNED
};

struct list_column {
	const char *header; /* in lower case, letters and digits only */
	const char *field;  /* of the bulk API */
	enum cell_kind kind;
	unsigned uses; /* bits of enum list_use */
};

#define ADD  (1U << LIST_PIN_ADD)
#define RM   (1U << LIST_PIN_RM)
#define DENY (1U << LIST_DENY)
#define ANY  (ADD | RM | DENY)

/* Of several headers for one field, the earliest here is used. */
static const struct list_column known[] = {
	{ "requestid", "cid", CELL_TARGET, RM },
	{ "pinid", "cid", CELL_TARGET, RM },
	{ "cid", "cid", CELL_TARGET, ANY },
	{ "cids", "cid", CELL_TARGET, ANY },
	{ "ipfscid", "cid", CELL_TARGET, ANY },
	{ "rootcid", "cid", CELL_TARGET, ANY },
	{ "contentid", "cid", CELL_TARGET, ANY },
	{ "ipfshash", "cid", CELL_TARGET, ANY },
	{ "ipfspinhash", "cid", CELL_TARGET, ANY },
	{ "tokenuri", "cid", CELL_TARGET, ANY },
	{ "metadatauri", "cid", CELL_TARGET, ANY },
	{ "ipfsuri", "cid", CELL_TARGET, ANY },
	{ "digest", "cid", CELL_TARGET, DENY },
	{ "hash", "cid", CELL_TARGET, ANY },
	{ "id", "id", CELL_TARGET, RM },
	{ "name", "name", CELL_TEXT, ADD },
	{ "filename", "name", CELL_TEXT, ADD },
	{ "pinname", "name", CELL_TEXT, ADD },
	{ "metadataname", "name", CELL_TEXT, ADD },
	{ "keyvalues", "meta", CELL_PAIRS, ADD },
	{ "meta", "meta", CELL_PAIRS, ADD },
	{ "metadata", "meta", CELL_PAIRS, ADD },
	{ "status", "status", CELL_STATUS, ADD },
	{ "state", "status", CELL_STATUS, ADD },
	{ "dateunpinned", "unpinned", CELL_UNPINNED, ADD },
	{ "mode", "mode", CELL_WORD, ADD },
	{ "replicas", "replicas", CELL_REPLICAS, ADD },
	{ "copies", "replicas", CELL_REPLICAS, ADD },
	{ "gateway", "gateway", CELL_SWITCH, ADD },
	{ "priority", "priority", CELL_NUMBER, ADD },
	{ "tags", "tags", CELL_LIST, ADD },
	{ "tag", "tags", CELL_LIST, ADD },
	{ "zones", "zones", CELL_LIST, ADD },
	{ "zone", "zones", CELL_LIST, ADD },
	{ "peertags", "peer_tags", CELL_LIST, ADD },
	{ "nodetags", "peer_tags", CELL_LIST, ADD },
	{ "nodetag", "peer_tags", CELL_LIST, ADD },
	{ "origins", "origins", CELL_LIST, ADD },
	{ "origin", "origins", CELL_LIST, ADD },
	{ "node", "allocations", CELL_LIST, ADD },
	{ "ttl", "ttl", CELL_TEXT, ADD },
	{ "expires", "expires", CELL_EXPIRY, ADD },
	{ "expiresat", "expires", CELL_EXPIRY, ADD },
	{ "expireat", "expires", CELL_EXPIRY, ADD },
	{ "expiry", "expires", CELL_EXPIRY, ADD },
	{ "reason", "reason", CELL_TEXT, DENY },
};

/* ---- splitting ---- */

static void on_cell(void *bytes, size_t len, void *ctx)
{
	struct list_row *row = ctx;

	if (row->n < LIST_COLUMNS_MAX)
		row->cells[row->n] = arena_copy(row->mem, text_trim(SLICE_OF(bytes, len)));
	row->n++;
}

static void on_row(int terminator UNUSED, void *ctx)
{
	((struct list_row *)ctx)->complete = true;
}

static void parser_init(struct csv_parser *parser, uint8_t delimiter)
{
	csv_init(parser, 0);
	csv_set_delim(parser, delimiter);
	csv_set_blk_size(parser, 4096);
}

/* False if text follows a closing quote: lenient libcsv would then read the following rows into
 * the cell.  Only the quotes are parsed leniently, so that an unquoted cell may contain one. */
static bool parse_line(struct csv_parser *parser, struct slice line, struct list_row *row)
{
	for (size_t at = 0, n; at < line.len; at += n) {
		const uint8_t *text = line.ptr + at, *quote = memchr(text, '"', line.len - at);

		n = quote == text ? 1 : quote ? (size_t)(quote - text) : line.len - at;
		csv_set_opts(parser, quote == text ? 0 : CSV_STRICT);
		if (csv_parse(parser, text, n, on_cell, on_row, row) != n)
			return false;
	}
	return csv_parse(parser, "\n", 1, on_cell, on_row, row) == 1;
}

static void row_reset(struct list_row *row, struct arena *mem)
{
	row->mem = mem;
	row->n = 0;
	row->complete = false;
}

bool list_split(struct list_reader *r, struct slice line, uint8_t delimiter, struct list_row *out)
{
	struct csv_parser parser;
	bool ok;

	row_reset(out, r->mem);
	parser_init(&parser, delimiter);
	ok = parse_line(&parser, line, out);
	csv_free(&parser);
	return ok && out->complete && out->n <= LIST_COLUMNS_MAX;
}

/* ---- the header ---- */

static const struct list_column *column_named(enum list_use use, struct slice cell)
{
	char name[16];
	size_t n = 0;

	for (size_t i = 0; i < cell.len && n < sizeof(name) - 1; i++)
		if (!strchr(" _-.", cell.ptr[i]))
			name[n++] = (char)tolower(cell.ptr[i]);
	name[n] = '\0';
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (known[i].uses & 1U << use && strcmp(known[i].header, name) == 0)
			return &known[i];
	return NULL;
}

static bool is_header(const struct list_reader *r, const struct list_row *row)
{
	bool has_target = false;

	for (size_t i = 0; i < row->n; i++) {
		const struct list_column *column = column_named(r->use, row->cells[i]);

		if (list_is_target(r, row->cells[i]))
			return false;
		has_target |= column && column->kind == CELL_TARGET;
	}
	return has_target;
}

static bool map_columns(struct list_reader *r, const struct list_row *row, struct err *err)
{
	struct list_table *t = &r->table;

	t->n_columns = row->n;
	for (size_t i = 0; i < row->n; i++) {
		const struct list_column *column = t->columns[i] =
			column_named(r->use, row->cells[i]);

		for (size_t k = 0; column && k < i; k++) {
			if (t->columns[k] == column)
				return err_set(err, ERR_INVALID,
					       "line %" PRIu64
					       ": The header has two columns named \"%s\". "
					       "Remove or rename one.",
					       r->line, excerpt(row->cells[i]).text);
			if (t->columns[k] && strcmp(t->columns[k]->field, column->field) == 0)
				t->columns[t->columns[k] < column ? i : k] = NULL;
		}
	}
	for (size_t i = 0; i < row->n; i++) {
		t->names[i] = arena_copy(r->kept, row->cells[i]);
		if (!t->columns[i] && row->cells[i].len > 0)
			list_note(r, "Ignored the column \"%s\"", excerpt(row->cells[i]).text);
	}
	return true;
}

bool list_table_open(struct list_reader *r, struct slice line, struct err *err)
{
	struct list_table *t = &r->table;
	uint8_t best = 0;
	size_t most = 0;

	for (const char *delimiter = ",;\t|"; *delimiter; delimiter++) {
		if (!list_split(r, line, (uint8_t)*delimiter, &t->row) || t->row.n <= most ||
		    !is_header(r, &t->row))
			continue;
		best = (uint8_t)*delimiter;
		most = t->row.n;
	}
	if (!best || !list_split(r, line, best, &t->row))
		return true;
	if (!map_columns(r, &t->row, err))
		return false;
	parser_init(&t->parser, best);
	t->header = arena_copy(r->kept, line);
	t->open = true;
	return true;
}

/* ---- rows ---- */

static json_t *list_of(struct slice cell)
{
	json_t *items = json_array();

	while (cell.len > 0) {
		struct slice item = text_trim(slice_cut(&cell, ','));

		if (item.len > 0)
			json_array_append_new(items,
					      json_stringn((const char *)item.ptr, item.len));
	}
	return items;
}

static json_t *value_of(struct list_reader *r, enum cell_kind kind, struct slice cell)
{
	char *text = arena_printf(r->mem, "%.*s", SLICE_FMT(cell));

	if (kind == CELL_NUMBER)
		return flag_number(cell);
	if (kind == CELL_LIST)
		return list_of(cell);
	if (kind == CELL_EXPIRY)
		return strcasecmp(text, "never") ? json_string(text) : json_null();
	for (char *c = text; kind != CELL_TEXT && *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return kind == CELL_REPLICAS ? flag_copies(slice_str(text)) : json_string(text);
}

static void read_pairs(struct list_reader *r, struct slice cell, json_t *fields)
{
	json_auto_t *pairs = json_loadb((const char *)cell.ptr, cell.len, 0, NULL);

	if (json_is_object(pairs))
		json_object_set_new(fields, "meta", list_metadata(r, pairs));
	else
		list_note(r, "Ignored metadata that is not a JSON object");
}

/* A date has a digit, unlike the words that exports write for none. */
static bool is_unpinned(const struct list_table *t, const struct list_row *row, size_t used)
{
	for (size_t i = 0; i < used; i++) {
		struct slice cell = row->cells[i];

		if (t->columns[i] && t->columns[i]->kind == CELL_STATUS &&
		    list_is_unpinned_status(cell))
			return true;
		for (size_t k = 0;
		     t->columns[i] && t->columns[i]->kind == CELL_UNPINNED && k < cell.len; k++)
			if (isdigit(cell.ptr[k]))
				return true;
	}
	return false;
}

/* Also true for an empty cell.  The bound on the length excludes a damaged pin ID. */
static bool is_row_number(struct slice cell)
{
	for (size_t i = 0; i < cell.len; i++)
		if (!isdigit(cell.ptr[i]))
			return false;
	return cell.len <= 10;
}

/* A second column may repeat the row's CID, as a link to it does. */
static void note_other_cids(struct list_reader *r, const struct list_row *row, size_t used,
			    struct slice target)
{
	for (size_t i = 0; r->use == LIST_PIN_ADD && i < used; i++) {
		const struct slice cell = row->cells[i];

		if (r->table.columns[i] || cell.len == 0 || !list_is_target(r, cell) ||
		    slice_eq(cid_ref_split(cell).cid, cid_ref_split(target).cid))
			continue;
		list_note(r,
			  "Did not pin the CIDs in the column \"%s\". To pin them, run the list "
			  "again with only that column named \"cid\"",
			  excerpt(r->table.names[i]).text);
	}
}

static void read_row(struct list_reader *r, const struct list_row *row)
{
	struct list_table *t = &r->table;
	struct slice target = { 0 }, id = { 0 };
	size_t used = row->n;
	json_t *fields;

	while (used > 0 && used <= LIST_COLUMNS_MAX && row->cells[used - 1].len == 0)
		used--;
	if (used == 0)
		return;
	t->row_is_short = used < t->n_columns;
	if (used > t->n_columns) {
		list_refuse(
			r,
			"The row has %zu fields but the header has %zu. Put quotes around values "
			"that contain the delimiter.",
			used, t->n_columns);
		return;
	}
	if (is_unpinned(t, row, used) && list_skips_unpinned(r))
		return;
	fields = json_object();
	for (size_t i = 0; i < used; i++) {
		const struct list_column *column = t->columns[i];

		if (!column || row->cells[i].len == 0)
			continue;
		if (column->kind == CELL_TARGET)
			*(strcmp(column->field, "id") == 0 ? &id : &target) = row->cells[i];
		else if (column->kind == CELL_PAIRS)
			read_pairs(r, row->cells[i], fields);
		else if (column->kind == CELL_STATUS)
			list_note(r, "Ignored the status that the pins had elsewhere");
		else if (column->kind == CELL_SWITCH &&
			 strpbrk((const char *)row->cells[i].ptr, ".:/"))
			list_note(r, "Ignored addresses in the column \"gateway\", which takes on "
				     "or off");
		else if (column->kind != CELL_UNPINNED)
			json_object_set_new(fields, column->field,
					    value_of(r, column->kind, row->cells[i]));
	}
	flag_separate_urls(fields);
	note_other_cids(r, row, used, target);
	if (target.len == 0 || list_is_target(r, id)) {
		list_emit(r, id, fields);
	} else if (is_row_number(id)) {
		list_emit(r, target, fields);
	} else {
		list_refuse(r,
			    "The id column holds \"%s\", which is not a pin ID or a row number. "
			    "Correct it, or empty it to remove the pin by CID.",
			    excerpt(id).text);
		json_decref(fields);
	}
}

bool list_table_line(struct list_reader *r, struct slice line, struct err *err)
{
	struct list_table *t = &r->table;

	if (t->row_line == 0) {
		if (slice_eq(line, t->header)) /* exports that were concatenated */
			return true;
		row_reset(&t->row, r->mem);
		t->row_line = r->line;
		t->row_bytes = 0;
	}
	t->row_bytes += line.len + 1;
	if (t->row_bytes > LIST_LINE_MAX)
		return err_set(err, ERR_INVALID,
			       "line %" PRIu64 ": A quote is not closed within 1 MiB.",
			       t->row_line);
	if (!parse_line(&t->parser, line, &t->row))
		return err_set(err, ERR_INVALID,
			       "line %" PRIu64 ": Text follows a closing quote. Put quotes around "
			       "the whole value and double each quote inside it.",
			       t->row_line);
	if (!t->row.complete)
		return true;
	r->line = t->row_line;
	t->row_line = 0;
	read_row(r, &t->row);
	return true;
}
