/*
 * statements.h -- the statements of layout.h, prepared when they are first needed or the tables have
 * changed, and their values.
 */
#pragma once

#include <stdatomic.h>

#include "cql/cql.h"
#include "store/scylla/stripes.h"

/* The values of a call, as they are put together. */
struct values {
	struct buf bytes;
	uint16_t n;
};

static inline void values_free_at_scope_end(struct values *v)
{
	buf_free(&v->bytes);
}
#define VALUES __attribute__((cleanup(values_free_at_scope_end))) struct values

void values_add_column(struct values *v, const struct column *column, const void *row);
void values_add_number(struct values *v, int64_t number);
void values_add_place(struct values *v, int64_t token);
/* Place and all key columns of a row. */
void values_add_key(struct values *v, struct stripes *stripes, enum table table, const void *row);
/* The value columns of one group; 0: all. */
void values_add_group(struct values *v, enum table table, uint8_t group, const void *row);
/* All value columns, with those that are zero left unset.  ScyllaDB charges for each cell. */
void values_add_sparse(struct values *v, enum table table, const void *row);

/* A place for each struct layout_statement. */
#define GROUPS     4
#define EQUALS     8
#define FLAGS      8
#define STATEMENTS ((LAYOUT_PLACES + 1) * TABLE_COUNT * GROUPS * EQUALS * FLAGS)

struct statements { /* of one session; any thread */
	struct cql *db;
	const char *keyspace;
	struct stripes *stripes;
	uint32_t lease_timeout_ms;                          /* as in store_scylla_options */
	struct cql_statement *_Atomic prepared[STATEMENTS]; /* NULL: not yet */
};

/* What the place `i` of these is for; false: there is no such statement. */
bool statement_at(size_t i, struct layout_statement *out);
bool statement_of(struct statements *s, const struct layout_statement *what,
		  struct cql_statement **out, struct err *err) MUST_CHECK;
/* Runs it with everything in `call` but statement and values; the rows live in `mem`. */
bool statement_run(struct statements *s, const struct layout_statement *what,
		   const struct values *v, struct cql_call call, struct arena *mem,
		   struct cql_rows *rows, struct err *err) MUST_CHECK;
