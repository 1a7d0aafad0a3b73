#include "store/scylla/swap.h"

#include <assert.h>

#include "base/rand.h"
#include "cql/wire.h"

#define SWAP_AGAIN 2 /* times, when the outcome is not known */

struct stored {
	void *row; /* NULL: there is none */
	int64_t turn;
	bool has_turn;
};

static uint8_t first_group(enum table table)
{
	return table_schema(table)->n_groups > 1 ? 1 : 0;
}

/* A row that has the key of `row` and nothing else. */
static void *key_alone(enum table table, const void *row, struct arena *mem)
{
	const struct table_schema *schema = table_schema(table);
	uint8_t *out = arena_alloc(mem, schema->row_size);
	VALUES v = { 0 };
	struct wire in;

	for (unsigned i = 0; i < schema->n_key; i++)
		values_add_column(&v, &schema->columns[i], row);
	in = wire_of(arena_copy(mem, buf_slice(&v.bytes)));
	for (unsigned i = 0; i < schema->n_key; i++)
		if (!layout_get(&schema->columns[i], wire_bytes(&in), out, mem))
			assert(!"what we have written can be read");
	return out;
}

/* A conditional statement is never sent to a second node, and a lease cannot wait for a frozen one. */
static uint32_t timeout_ms(const struct statements *s, enum table table)
{
	return table == TABLE_LEASES ? s->lease_timeout_ms : 0;
}

/* What is stored, and nothing that was begun before comes about after this. */
static bool look(struct statements *s, enum cql_consistency serial, enum table table,
		 const void *key, struct arena *mem, struct stored *out, struct err *err)
{
	const struct table_schema *schema = table_schema(table);
	struct layout_statement what = { LAYOUT_GET, table, .group = first_group(table) };
	struct slice *cells = arena_new_array(mem, struct slice, schema->n_columns + 1);
	struct cql_rows rows;
	unsigned at = 0;
	VALUES v = { 0 };

	*out = (struct stored){ 0 };
	values_add_key(&v, s->stripes, table, key);
	if (!statement_run(s, &what, &v,
			   (struct cql_call){ .idempotent = true,
					      .consistency = serial,
					      .timeout_ms = timeout_ms(s, table) },
			   mem, &rows, err))
		return false;
	if (!cql_next_row(&rows, cells, schema->n_columns + 1))
		return true;
	out->row = key_alone(table, key, mem); /* columns of later versions may be null */
	for (unsigned i = schema->n_key; i < schema->n_columns; i++) {
		const struct column *c = &schema->columns[i];

		if (what.group && c->group != what.group)
			continue;
		if (!layout_get(c, cells[at++], out->row, mem))
			return err_set(err, ERR_CORRUPT, "table %s: column %s has an invalid value",
				       schema->name, c->name);
	}
	out->has_turn = !cql_is_null(cells[at]);
	return cql_get_int(cells[at], &out->turn) ||
	       err_set(err, ERR_CORRUPT,
		       "damaged row in table %s: its version column, used for conditional writes, "
		       "is not a number",
		       schema->name);
}

/* Do both have the same values in the first group? */
static bool same(enum table table, const void *a, const void *b)
{
	VALUES x = { 0 }, y = { 0 };

	values_add_group(&x, table, first_group(table), a);
	values_add_group(&y, table, first_group(table), b);
	return slice_eq(buf_slice(&x.bytes), buf_slice(&y.bytes));
}

static int64_t new_turn(void)
{
	struct rand rand;

	rand_init_system(&rand);
	return (int64_t)(rand_u64(&rand) >> 1);
}

static bool set_if(struct statements *s, enum cql_consistency serial, enum table table,
		   const void *key, const void *row, const struct stored *before, int64_t turn,
		   struct arena *mem, bool *done, struct err *err)
{
	struct layout_statement what = { row ? LAYOUT_SWAP : LAYOUT_REMOVE, table,
					 .group = first_group(table) };
	struct slice applied;
	struct cql_rows rows;
	VALUES v = { 0 };
	bool met;

	if (row) {
		values_add_group(&v, table, what.group, row);
		values_add_number(&v, turn);
	}
	values_add_key(&v, s->stripes, table, key);
	if (before->has_turn) {
		values_add_number(&v, before->turn);
	} else {
		cql_put_null(&v.bytes);
		v.n++;
	}
	if (!statement_run(s, &what, &v,
			   (struct cql_call){ .serial = serial,
					      .timeout_ms = timeout_ms(s, table) },
			   mem, &rows, err))
		return false;
	if (!cql_next_row(&rows, &applied, 1) || !cql_get_bool(applied, &met))
		return err_set(err, ERR_CORRUPT,
			       "the reply to a conditional write has no [applied] column");
	*done = met;
	return true;
}

/* Nobody knows what became of a try, but whoever looks now does, unless somebody else was there
 * since.  What was not carried out by then is tried again.  Should the server have gone on with the
 * first try all the same, the second one finds that no longer holds what it asks for: so it looks
 * once more.  False: it stays unknown, whatever has failed here. */
static bool set_again(struct statements *s, enum cql_consistency serial, enum table table,
		      const void *key, const void *row, const struct stored *before, int64_t turn,
		      struct arena *mem, bool *done)
{
	/* Leases are prolonged again soon, and must not be waited for until they are over. */
	unsigned tries = table == TABLE_LEASES ? 1 : SWAP_AGAIN;
	struct err err = { .code = ERR_TIMEOUT };

	for (unsigned i = 0; i < tries && err.code == ERR_TIMEOUT; i++) {
		struct stored after;
		bool applied;

		if (!look(s, serial, table, key, mem, &after, &err))
			return false;
		if (row && after.has_turn && after.turn == turn) {
			*done = true;
			return true;
		}
		if (after.has_turn != before->has_turn || after.turn != before->turn)
			return false;
		if (!set_if(s, serial, table, key, row, before, turn, mem, &applied, &err))
			continue;
		if (!applied) {
			/* A row that is gone does not tell who has removed it. */
			if (!look(s, serial, table, key, mem, &after, &err) || !after.has_turn)
				return false;
			applied = after.turn == turn;
		}
		*done = applied;
		return true;
	}
	return false;
}

bool swap_row(struct statements *s, enum cql_consistency serial, enum table table,
	      const void *expected, const void *row, bool *done, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void *key = row ? row : expected;
	int64_t turn = new_turn();
	struct stored before;
	bool there;

	if (!look(s, serial, table, key, mem, &before, err))
		return false;
	there = before.row && (before.has_turn || !first_group(table));
	if (there != (expected != NULL) || (there && !same(table, before.row, expected))) {
		*done = false;
		return true;
	}
	return set_if(s, serial, table, key, row, &before, turn, mem, done, err) ||
	       (err->code == ERR_TIMEOUT &&
		set_again(s, serial, table, key, row, &before, turn, mem, done));
}
