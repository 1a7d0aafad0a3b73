#include "interop/list_reader.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "interop/list_parts.h"

#define OBJECT_MAX ((size_t)256 << 20) /* `ipfs pin ls --enc=json` is one object for all pins */

struct list_reader *list_reader_new(enum list_use use, const struct list_handler *handler)
{
	struct list_reader *r = xcalloc(1, sizeof(*r));

	r->use = use;
	r->handler = *handler;
	r->decoder.encoding = handler->encoding;
	r->mem = arena_new();
	r->kept = arena_new();
	return r;
}

void list_reader_free(struct list_reader *reader)
{
	if (!reader)
		return;
	if (reader->table.open)
		csv_free(&reader->table.parser);
	text_decoder_free(&reader->decoder);
	buf_free(&reader->text);
	map_free(&reader->roots);
	arena_free(reader->mem);
	arena_free(reader->kept);
	xfree(reader);
}

size_t list_reader_notes(const struct list_reader *reader, const struct list_note **out)
{
	*out = reader->notes;
	return reader->n_notes;
}

enum list_ending list_reader_ending(const struct list_reader *reader)
{
	const struct list_table *table = &reader->table;

	if (!reader->lacks_line_end || (!reader->has_fields && table->n_columns <= 1))
		return LIST_ENDS_WHOLE;
	return table->open && table->row_is_short ? LIST_ENDS_IN_COLUMN : LIST_ENDS_IN_TEXT;
}

bool list_reader_lacks_pages(const struct list_reader *reader)
{
	return reader->lacks_pages;
}

/* ---- lines above the first entry ---- */

void list_reader_flush(struct list_reader *reader)
{
	uint64_t line = reader->line;

	for (size_t i = 0; i < reader->n_held; i++) {
		reader->line = reader->held[i].line;
		list_emit(reader, reader->held[i].text, NULL);
	}
	reader->n_held = 0;
	reader->line = line;
}

static void skip_held(struct list_reader *r, const char *what)
{
	for (size_t i = 0; i < r->n_held; i++) {
		r->line = r->held[i].line;
		list_note(r, "Skipped %s", what);
	}
	r->n_held = 0;
	r->started = true;
}

static bool is_aligned_header(struct slice line)
{
	return slice_eq_str(slice_cut(&line, ' '), "ID") &&
	       slice_starts_with(text_trim(line), "CID ");
}

/* A header, a line that may be a title, or the first entry. */
static bool read_first(struct list_reader *r, struct slice line, struct err *err)
{
	struct slice trimmed = text_trim(line);

	if (r->use == LIST_DENY && slice_eq_str(trimmed, "---")) {
		skip_held(r, "the header of the denylist");
		return true;
	}
	r->aligned = is_aligned_header(trimmed);
	if (!r->aligned && !list_table_open(r, line, err))
		return false;
	if (r->aligned || r->table.open) {
		skip_held(r, "the text above the header");
		return true;
	}
	if (r->n_held < LIST_PREAMBLE_MAX && !list_text_has_entry(r, trimmed)) {
		r->held[r->n_held++] = (struct list_held){ r->line, arena_copy(r->kept, trimmed) };
		return true;
	}
	if (slice_starts_with(trimmed, "- ") || slice_starts_with(trimmed, "cid: "))
		return err_set(err, ERR_INVALID,
			       "line %" PRIu64 ": The list is YAML, which Pinfold does not read. "
			       "Convert it to JSON, or write one CID on each line.",
			       r->line);
	if (r->n_held > 0) { /* an unknown header is the likely cause of any ambiguity */
		struct list_row *row = &r->table.row;

		for (const char *delimiter = ",;\t"; *delimiter; delimiter++)
			if (list_split(r, r->held[r->n_held - 1].text, (uint8_t)*delimiter, row) &&
			    row->n > 1 && memchr(trimmed.ptr, *delimiter, trimmed.len))
				return err_set(err, ERR_INVALID,
					       "line %" PRIu64
					       ": The header has no column named \"cid\". "
					       "Rename the column that holds the CIDs.",
					       r->held[r->n_held - 1].line);
	}
	list_reader_flush(r);
	if (!list_text_line(r, trimmed, err))
		return false;
	r->started = true;
	return true;
}

/* ---- splitting ---- */

/* Blank lines, comments, Markdown fences, and the rows that spreadsheets write for empty lines. */
static bool is_filler(const struct list_reader *r, struct slice trimmed)
{
	size_t delimiters = slice_count(trimmed, ',') + slice_count(trimmed, ';');

	/* In a table, "#" may start a row or the header: "#,cid".  A row that may have been
	 * commented out must never remove a pin. */
	if (slice_starts_with(trimmed, "#"))
		return r->table.open
			       ? r->use == LIST_PIN_RM || slice_starts_with(trimmed, "# ") ||
					 !list_text_has_entry(r, trimmed)
			       : r->started || trimmed.len == 1 || !strchr(",;\t", trimmed.ptr[1]);
	return delimiters == trimmed.len || slice_starts_with(trimmed, "// ") ||
	       slice_starts_with(trimmed, "```");
}

static void read_json(struct list_reader *r, struct slice text)
{
	list_reader_flush(r);
	r->started = true;
	list_json_value(r, text);
}

static bool read_line(struct list_reader *r, struct slice line, struct err *err)
{
	struct slice trimmed = text_trim(line);

	if (!r->table.row_line && is_filler(r, trimmed))
		return true;
	if (r->table.open)
		return list_table_line(r, line, err);
	if (slice_starts_with(trimmed, "{")) {
		read_json(r, trimmed);
		return true;
	}
	return r->started ? list_text_line(r, trimmed, err) : read_first(r, line, err);
}

/* A whole listing is often one line, which may then be long. */
static bool starts_listing(struct slice line)
{
	static const char *const keys[] = { "Keys", "count",  "results",  "pins",      "rows",
					    "data", "files",  "ok",       "value",     "cursor",
					    "size", "before", "fileList", "totalFiles" };
	struct slice key;

	if (!slice_eq_str(text_trim(slice_cut(&line, '"')), "{"))
		return false;
	key = slice_cut(&line, '"');
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (slice_eq_str(key, keys[i]))
			return true;
	return false;
}

enum step { STEP_READ, STEP_NEEDS_MORE, STEP_FAILED };

static enum step step_array(struct list_reader *r, struct slice *rest)
{
	struct slice element;

	if (!json_elements_next(&r->array, rest, &r->lines_read, &element))
		return r->array.open ? STEP_NEEDS_MORE : STEP_READ;
	r->line = r->lines_read + 1;
	r->lines_read += slice_count(element, '\n');
	read_json(r, element);
	return STEP_READ;
}

/* Whether an object goes on in the next line.  A damaged line of NDJSON must not swallow the following ones. */
static bool opens_object(struct slice line)
{
	line = text_trim(line);
	return slice_eq_str(line, "{") ||
	       (starts_listing(line) && strchr("[{,", line.ptr[line.len - 1]));
}

static enum step step_object(struct list_reader *r, struct slice *rest, bool end)
{
	struct slice object = *rest;

	while (object.ptr[0] != '{')
		object = SLICE_OF(object.ptr + 1, object.len - 1);
	if (!json_scan_value(&r->object, object, &object.len) && !end)
		return STEP_NEEDS_MORE;
	*rest = SLICE_OF(object.ptr + object.len,
			 rest->len - (size_t)(object.ptr - rest->ptr) - object.len);
	r->lines_read += slice_count(object, '\n');
	read_json(r, object);
	return STEP_READ;
}

static enum step step(struct list_reader *r, struct slice *rest, bool end, struct err *err)
{
	struct slice after = *rest, line;

	if (!r->table.row_line)
		arena_reset(r->mem);
	r->line = r->lines_read + 1;
	if (r->array.open)
		return step_array(r, rest);
	line = slice_cut(&after, '\n');
	if (!r->table.open && json_elements_at(&r->array, line))
		return step_array(r, rest);
	if (line.len == rest->len && !end)
		return STEP_NEEDS_MORE;
	if (!r->table.open && opens_object(line))
		return step_object(r, rest, end);
	if (line.len > LIST_LINE_MAX && !starts_listing(line))
		return STEP_NEEDS_MORE; /* refused by check_rest() */
	r->lacks_line_end = line.len == rest->len && !is_filler(r, text_trim(line)) &&
			    (r->table.open || !slice_starts_with(text_trim(line), "{"));
	*rest = after;
	r->lines_read++;
	return read_line(r, line, err) ? STEP_READ : STEP_FAILED;
}

/* Judges the text that could not be read yet. */
static bool check_rest(const struct list_reader *r, bool end, struct err *err)
{
	struct slice rest = buf_slice(&r->text);
	bool listing = r->object.at > 0 || starts_listing(rest);
	uint64_t line = r->lines_read + 1;

	if (rest.len > (listing ? OBJECT_MAX : LIST_LINE_MAX))
		return err_set(err, ERR_INVALID, "line %" PRIu64 ": %s", line,
			       listing ? "The JSON object is larger than 256 MiB. Use `ipfs pin ls "
					 "--stream`."
				       : "The line is longer than 1 MiB.");
	if (end && r->array.open)
		return err_set(err, ERR_INVALID,
			       "line %" PRIu64 ": The input ends inside a JSON array.", line);
	if (end && r->table.row_line)
		return err_set(err, ERR_INVALID, "line %" PRIu64 ": A quote is never closed.",
			       r->table.row_line);
	return true;
}

bool list_reader_feed(struct list_reader *reader, struct slice bytes, bool end, struct err *err)
{
	enum step last = STEP_READ;
	struct err undecoded;
	bool decoded = text_decode(&reader->decoder, bytes, end, &reader->text, &undecoded);
	struct slice rest = buf_slice(&reader->text);

	while (rest.len > 0 && last == STEP_READ)
		last = step(reader, &rest, end && decoded, err);
	buf_drop(&reader->text, reader->text.len - rest.len);
	if (last == STEP_FAILED)
		return false;
	if (!decoded) {
		*err = undecoded;
		return false;
	}
	if (end)
		list_reader_flush(reader);
	return check_rest(reader, end, err);
}

/* ---- telling a list from an export ---- */

static enum list_kind kind_of_value(struct slice text)
{
	json_auto_t *value = json_loadb((const char *)text.ptr, text.len,
					JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);

	if (!value) /* damaged */
		return starts_listing(text) ? LIST_KIND_LIST : LIST_KIND_EXPORT;
	return json_object_get(value, "replication_factor_min") ||
			       (json_object_get(value, "cid") && !list_provider_is_pin(value))
		       ? LIST_KIND_EXPORT
		       : LIST_KIND_LIST;
}

enum list_kind list_kind_of(struct slice start, bool end)
{
	struct json_scan scan = { 0 };
	size_t len;

	end |= start.len > LIST_LINE_MAX;
	for (start = text_trim(start); start.len > 0; start = text_trim(start)) {
		struct slice line;

		if (start.ptr[0] == '[') {
			start = SLICE_OF(start.ptr + 1, start.len - 1);
			continue;
		}
		if (start.ptr[0] == '{' && json_scan_value(&scan, start, &len))
			return kind_of_value(SLICE_OF(start.ptr, len));
		if (start.ptr[0] == '{')
			return end ? kind_of_value(start) : LIST_KIND_UNKNOWN;
		/* An export may start with a comment or with a line of a program's log. */
		line = slice_cut(&start, '\n');
		if (start.len == 0 && !end)
			break;
		if (line.ptr[0] != '#' && !slice_starts_with(text_trim(start), "{"))
			return LIST_KIND_LIST;
	}
	return end ? LIST_KIND_LIST : LIST_KIND_UNKNOWN;
}
