/*
 * row_pack.h -- rows packed tightly for the time that they wait in memory.  Pure.
 *
 * Most members of a row are zero, so a packed row takes about a third of its struct.  The bytes never
 * leave the process, and unpacking does not check them.
 */
#pragma once

#include "base/buf.h"
#include "store/schema.h"

/* Whether the column of `row` is zero or empty. */
bool column_is_zero(const struct column *column, const void *row);

/* Appends all columns of `row`. */
void row_pack(enum table table, const void *row, struct buf *out);

/* Fills the zeroed `row` from the front of *packed, and moves *packed past it.  Texts point into the
 * packed bytes and end with a NUL; arrays are allocated in `mem`. */
void row_unpack(enum table table, struct slice *packed, struct arena *mem, void *row);
