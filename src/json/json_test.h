/* json_test.h -- JSON literals for the tables of tests. */
#pragma once

#include <assert.h>

#include "json/json_reader.h"

/* A copy of `text` with quotes in place of its apostrophes. */
static inline struct slice test_json_text(const char *text, struct arena *mem)
{
	char *json = arena_printf(mem, "%s", text);

	for (char *c = json; (c = strchr(c, '\''));)
		*c = '"';
	return slice_str(json);
}

/* The value of such a text, which the caller releases. */
static inline json_t *test_json(const char *text, struct arena *mem)
{
	json_t *value = json_loads((const char *)test_json_text(text, mem).ptr, 0, NULL);

	assert(value);
	return value;
}
