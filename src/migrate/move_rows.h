/* move_rows.h -- compares and writes a batch of rows that come from another store. */
#pragma once

#include "migrate/move_documents.h"

/* The name of the i-th table whose rows can move this way; NULL after the last. */
const char *move_table_name(unsigned i);

/* The one of them with this name. */
bool move_table_named(struct slice name, enum table *out);

/* NULL for a number that is no outcome. */
const char *row_outcome_name(unsigned outcome);

/* Sets was[i] to what the target had of each row, and with `write` stores the missing ones.  What
 * was stored is read back and compared.  ERR_INVALID if a row is malformed. */
bool move_rows(const struct move_target *target, enum table table, void *const *rows, size_t n,
	       enum row_outcome *was, struct err *err) MUST_CHECK;
