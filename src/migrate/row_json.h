/*
 * row_json.h -- a row of the store as a JSON object with one member for each column.  Pure.
 *
 * Binary columns, ids and 128-bit numbers are base64.  Unsigned 64-bit columns travel as the signed
 * number with the same bits.  Maps are not supported.
 */
#pragma once

#include "store/rows.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

/* Writes one row as an object. */
void row_json_write(struct json_writer *w, enum table table, const void *row);

/* The row lives in `mem`, and absent columns are zero.  ERR_INVALID names the wrong member. */
bool row_json_read(const json_t *object, enum table table, struct arena *mem, void **out,
		   struct err *err) MUST_CHECK;
