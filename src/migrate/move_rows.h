/* move_rows.h -- compares and writes a batch of rows that come from another store. */
#pragma once

#include "migrate/move_documents.h"

/* The table of that name, if its rows can move this way: documents, event_log, deny_list and
 * op_dedup. */
bool move_table_named(struct slice name, enum table *out);

/* NULL for a number that is no outcome. */
const char *row_outcome_name(unsigned outcome);

/* Sets was[i] to what the target had of each row, and with `write` stores the missing ones.  What
 * was stored is read back and compared.  ERR_INVALID if a row is malformed. */
bool move_rows(const struct move_target *target, enum table table, void *const *rows, size_t n,
	       enum row_outcome *was, struct err *err) MUST_CHECK;
