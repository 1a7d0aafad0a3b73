/* listing.h -- answers of the server as rows of a table, by a list of columns. */
#pragma once

#include "cli/client.h"
#include "cli/table.h"

enum column_kind {
	COLUMN_TEXT,
	COLUMN_SIZE,
	COLUMN_WHEN,
	COLUMN_LIST,
	COLUMN_RANGE,
	COLUMN_STATE,
	COLUMN_PEER,         /* see member_peer() */
	COLUMN_LIMIT,        /* a number; 0 means unlimited */
	COLUMN_SIZE_LIMIT,   /* the same in bytes */
	COLUMN_BYTE_SECONDS, /* shown as "1.5 GiB-days" */
};

struct column {
	const char *head; /* as table_new() takes it */
	const char *name; /* of the member */
	enum column_kind kind;
};

/* A table row for each object of `array`; with --json a line for each. */
void print_rows(struct client *client, const json_t *array, const struct column *columns, size_t n);

/* Tells people on stderr that a list is empty, and if its owner is unknown; programs see it from the list. */
void say_empty(struct client *client, const char *what);

/* A note on stderr if no such owner exists.  `owner` may be NULL. */
void say_if_unknown_owner(struct client *client, const char *owner);

/* One object, a line for each column that it has; with --json as it is. */
void print_object(struct client *client, const json_t *object, const struct column *columns,
		  size_t n);

/* Every page of the list at `path`, which may have a query, whose rows are in the member `name`. */
enum exit_code print_pages(struct client *client, const char *path, const char *name,
			   const struct column *columns, size_t n);

/* The same, with a function that may change each page before it is printed. */
typedef void page_prepare_fn(struct client *client, json_t *page);
enum exit_code print_prepared_pages(struct client *client, const char *path, const char *name,
				    const struct column *columns, size_t n,
				    page_prepare_fn *prepare);

/* One call for each argument: `path` with `behind` after the escaped argument.  Prints what
 * comes back as objects. */
enum exit_code call_each(struct invocation *in, const char *method, const char *path,
			 const char *behind, const json_t *body, const struct column *columns,
			 size_t n);

/* One quoted cell of a CSV row. */
void print_csv_cell(const char *text, bool first);

/* Whether the server knows that no such owner exists yet.  `owner` may be NULL. */
bool owner_is_new(struct client *client, const char *owner);

/* Says on stderr that an owner that was new has been created, if it exists now. */
void say_new_owner(struct client *client, const char *owner);
