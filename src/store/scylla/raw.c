#include "store/scylla/raw.h"

#include <stdarg.h>
#include <stdio.h>

#include "cql/request.h"

#define TEXT_MAX 4096

bool raw_run(struct cql *db, struct cql_call call, const struct values *values, struct arena *mem,
	     struct cql_rows *rows, struct err *err, const char *format, ...)
{
	char text[TEXT_MAX];
	struct cql_rows unused;
	va_list args;
	int n;

	va_start(args, format);
	n = vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (n < 0 || n >= TEXT_MAX)
		return err_set(err, ERR_INTERNAL, "a statement is too long: %.60s", text);
	call.idempotent = true;
	if (values) {
		call.values = buf_slice(&values->bytes);
		call.n_values = values->n;
	}
	if (!cql_prepare(db, text, &call.statement, err))
		return false;
	rows = rows ? rows : &unused;
	return cql_run(db, &call, mem, rows, err) ||
	       (cql_statement_is_outdated(call.statement) &&
		cql_prepare(db, text, &call.statement, err) && cql_run(db, &call, mem, rows, err));
}

bool raw_time(struct cql *db, int64_t *wall_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice cell;

	if (!raw_run(db, (struct cql_call){ .consistency = CQL_ONE }, NULL, mem, &rows, err,
		     "SELECT now() FROM " CQL_OWN_ROW))
		return false;
	return (cql_next_row(&rows, &cell, 1) && cql_get_timeuuid(cell, wall_us)) ||
	       err_set(err, ERR_CORRUPT, "the database did not report its time");
}

/* The client reports a server's read timeout as ERR_UNAVAILABLE, because nothing was changed. */
bool raw_timed_out(const struct err *err)
{
	return err->code == ERR_TIMEOUT ||
	       (err->code == ERR_UNAVAILABLE && err->cause == ERR_CAUSE_READ_TIMEOUT);
}
