/*
 * list_reader.h -- reads a list of CIDs, pins or deny list rules in whatever form it was saved.
 *
 * docs/reference/input-formats.md describes the forms.  The reader is fed bytes as they arrive and
 * calls back for each entry, so memory does not grow with the list.  Entries are the objects that
 * the /v1/bulk routes take; the server validates their values.  Pure.
 */
#pragma once

#include <jansson.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/slice.h"

enum list_use { LIST_PIN_ADD, LIST_PIN_RM, LIST_DENY };

struct list_handler {
	void *ctx;
	/* `entry` is borrowed and may be modified.  Lines count from 1. */
	void (*entry)(void *ctx, uint64_t line, json_t *entry);
	/* A line that cannot be read; reading goes on. */
	void (*refused)(void *ctx, uint64_t line, const char *why);
	bool takes_roots;     /* a path stands for its root CID, and each CID is given once */
	const char *encoding; /* of the input, as iconv names it; NULL: UTF-8 */
};

/* Something that was skipped or ignored on purpose, for the summary at the end. */
struct list_note {
	char text[200];
	uint64_t first_line, count;
};

struct list_reader;

struct list_reader *list_reader_new(enum list_use use, const struct list_handler *handler)
	__attribute__((returns_nonnull));
void list_reader_free(struct list_reader *reader); /* NULL is fine */
DEFINE_CLEANUP(struct list_reader, list_reader_free)

/* Reads the next bytes; `end` marks the last call.  ERR_INVALID if the rest of the input cannot be
 * read or is ambiguous; the reader must not be fed again after that. */
bool list_reader_feed(struct list_reader *reader, struct slice bytes, bool end,
		      struct err *err) MUST_CHECK;

/* Lines before the first entry are held back, because they may be a title.  This treats them as
 * entries now: for input that a person is typing, or that has paused. */
void list_reader_flush(struct list_reader *reader);

/* The notes so far; returns their number. */
size_t list_reader_notes(const struct list_reader *reader, const struct list_note **out);

enum list_ending {
	LIST_ENDS_WHOLE,
	LIST_ENDS_IN_TEXT, /* no line end follows the last entry, so its name or a setting may be cut off */
	LIST_ENDS_IN_COLUMN, /* likewise, and that row has nothing in the table's last column */
};

/* For a reader that was fed to the end. */
enum list_ending list_reader_ending(const struct list_reader *reader);

/* True if the input had a page of a listing that has further pages. */
bool list_reader_lacks_pages(const struct list_reader *reader);

enum list_kind {
	LIST_KIND_UNKNOWN, /* more text is needed */
	LIST_KIND_EXPORT,  /* pins of import_pin.h, which have more fields than this reader keeps */
	LIST_KIND_LIST,
};

/* What a file is, from the decoded text at its start; `end` marks the whole file.  Little more than
 * 1 MiB always decides it. */
enum list_kind list_kind_of(struct slice start, bool end);
