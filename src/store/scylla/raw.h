/*
 * raw.h -- runs a statement that is given as text: for what layout.h has no statement kind for.
 */
#pragma once

#include "store/scylla/statements.h"

/* Prepares the formatted text and runs it with `values` (NULL: none) and the other settings of
 * `call`.  The statement must be idempotent or conditional.  The rows live in `mem`; `rows` may be
 * NULL. */
bool raw_run(struct cql *db, struct cql_call call, const struct values *values, struct arena *mem,
	     struct cql_rows *rows, struct err *err, const char *format, ...) MUST_CHECK
	PRINTF(7, 8);

/* The time on the clock of a database node. */
bool raw_time(struct cql *db, int64_t *wall_us, struct err *err) MUST_CHECK;

/* Whether a read failed because the server or the client timed out. */
bool raw_timed_out(const struct err *err);
