/*
 * list_parts.h -- internals of the list reader.
 *
 * list_reader.c splits the input into lines and JSON values.  list_text.c reads lines, list_csv.c
 * tables with a header, and list_json.c JSON.  All of them hand entries to list_entry.c.
 */
#pragma once

#include <csv.h>

#include "base/map.h"
#include "base/text_input.h"
#include "interop/list_reader.h"
#include "json/json_split.h"

#define LIST_NOTES_MAX    24
#define LIST_COLUMNS_MAX  256
#define LIST_PREAMBLE_MAX 100 /* lines above a header */
#define LIST_LINE_MAX     ((size_t)1 << 20)

struct list_row {
	struct arena *mem;
	struct slice cells[LIST_COLUMNS_MAX];
	size_t n;      /* may exceed LIST_COLUMNS_MAX; the further cells are not kept */
	bool complete; /* not inside a quoted cell */
};

struct list_column;

struct list_table {
	bool open; /* a header was read */
	struct csv_parser parser;
	const struct list_column *columns[LIST_COLUMNS_MAX]; /* NULL: ignored */
	struct slice names[LIST_COLUMNS_MAX];                /* in the reader's `kept` */
	size_t n_columns;
	struct slice header; /* its line, in the reader's `kept` */
	struct list_row row;
	uint64_t row_line; /* where the current row began; 0 between rows */
	size_t row_bytes;
	bool row_is_short; /* the last row had nothing in the last column */
};

struct list_held {
	uint64_t line;
	struct slice text;
};

struct list_reader {
	enum list_use use;
	struct list_handler handler;
	struct arena *mem;  /* of one line or value */
	struct arena *kept; /* of the reader */
	struct text_decoder decoder;
	struct buf text;     /* decoded and not read yet */
	uint64_t lines_read; /* line ends before `text` */
	uint64_t line;       /* of the entry being read */
	struct json_elements array;
	struct json_scan object;
	bool started;        /* an entry or a header was read */
	bool aligned;        /* the header was that of `pinfold pin ls` */
	bool pin_ls;         /* an earlier line had a form that only `ipfs pin ls` prints */
	bool has_fields;     /* an entry had more than a CID */
	bool lacks_line_end; /* the input has ended with an entry that is not JSON, and no line end */
	bool lacks_pages;    /* of a listing */
	struct list_held held[LIST_PREAMBLE_MAX];
	size_t n_held;
	struct list_table table;
	struct list_note notes[LIST_NOTES_MAX];
	size_t n_notes;
	struct map roots; /* that were given, with `takes_roots` */
};

/* ---- list_entry.c ---- */

void list_note(struct list_reader *r, const char *fmt, ...) PRINTF(2, 3);
void list_refuse(struct list_reader *r, const char *fmt, ...) PRINTF(2, 3);
/* True if `text` is a well-formed CID, reference to one, or other name of an entry for this use. */
bool list_is_target(const struct list_reader *r, struct slice text);
/* Sets a string field; an empty `text` sets nothing. */
void list_set(json_t *fields, const char *name, struct slice text);
/* Emits the entry for `target` with `fields`, which may be NULL and is released. */
void list_emit(struct list_reader *r, struct slice target, json_t *fields);

/* ---- list_csv.c ---- */

/* Splits one line into trimmed cells in r->mem.  False if its quotes are unbalanced. */
bool list_split(struct list_reader *r, struct slice line, uint8_t delimiter, struct list_row *out);
/* If `line` is a header, opens the table.  Fails if the header is ambiguous. */
bool list_table_open(struct list_reader *r, struct slice line, struct err *err) MUST_CHECK;
/* Reads a line of the open table. */
bool list_table_line(struct list_reader *r, struct slice line, struct err *err) MUST_CHECK;

/* ---- list_text.c ---- */

/* Reads a trimmed line outside a table.  Fails if the first entry shows that the list is ambiguous. */
bool list_text_line(struct list_reader *r, struct slice line, struct err *err) MUST_CHECK;
/* True if any word or cell of the line is a target or a denylist rule. */
bool list_text_has_entry(const struct list_reader *r, struct slice line);

/* ---- list_providers.c ---- */

/* True for a pin in the shape of another service. */
bool list_provider_is_pin(const json_t *object);
void list_provider_pin(struct list_reader *r, const json_t *object);
/* The array of pins in a page of a listing, or its only pin; NULL if `value` is no page.  An object
 * with a CID never is.  *foreign: the page is another service's.  *more: further pages exist. */
json_t *list_page(json_t *value, bool *foreign, bool *more);
/* Metadata whose values are all strings, as a new reference. */
json_t *list_metadata(struct list_reader *r, json_t *pairs);
/* For an entry that is marked as unpinned: true if it is skipped, which is then noted. */
bool list_skips_unpinned(struct list_reader *r);
bool list_is_unpinned_status(struct slice status);

/* ---- list_json.c ---- */

void list_json_value(struct list_reader *r, struct slice text);
