/* json_lines.h -- JSON lines in a temporary file.  Each function that fails has printed why. */
#pragma once

#include <jansson.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/attr.h"
#include "cli/sync/entry_index.h"

struct json_lines {
	FILE *file;
	uint64_t n, bytes;
};

/* Opens an empty temporary file. */
bool json_lines_open(struct json_lines *lines, struct arena *mem) MUST_CHECK;

/* A zeroed one is fine. */
void json_lines_close(struct json_lines *lines);

/* Drops all lines. */
void json_lines_clear(struct json_lines *lines);

/* Appends a line.  A failure shows in json_lines_rewind(). */
void json_lines_add(struct json_lines *lines, const json_t *value);

/* Ends the writing, and starts reading at the first line. */
bool json_lines_rewind(struct json_lines *lines) MUST_CHECK;

/* A new reference to the next line, or NULL after a failure.  The caller counts the lines. */
json_t *json_lines_next(struct json_lines *lines);

/* The same for the line of an entry. */
json_t *json_lines_at(const struct json_lines *lines, const struct indexed_entry *entry);
