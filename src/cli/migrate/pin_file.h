/* pin_file.h -- splits a file of JSON pins, as lines or as an array, into the text of each pin. */
#pragma once

#include "base/text_input.h"
#include "interop/cluster_pin_json.h"
#include "json/json_split.h"

struct pin_file { /* zeroed at the start of the file, apart from decoder.encoding */
	struct text_decoder decoder;
	struct buf in;                  /* decoded, and not yet split */
	struct cluster_pin_lines lines; /* lines.line is where the current pin starts */
	struct json_elements array;
};

/* Calls `each` for every pin that `bytes` completes, until it fails.  `end` marks the last call. */
typedef bool pin_file_fn(void *ctx, struct slice text, struct err *err);
bool pin_file_feed(struct pin_file *file, struct slice bytes, bool end, pin_file_fn *each,
		   void *ctx, struct err *err) MUST_CHECK;

/* Frees the buffers, not the struct. */
void pin_file_free(struct pin_file *file);
