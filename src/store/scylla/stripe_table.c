#include "store/scylla/stripe_table.h"

#include "store/scylla/raw.h"

#define REFRESH_US US_PER_MIN
#define USABLE_US  (4 * US_PER_MIN)
#define PAGE_ROWS  5000

static bool take_page(struct stripe_table *t, struct cql_rows *rows, struct err *err)
{
	struct slice cells[3];

	while (cql_next_row(rows, cells, ARRAY_LEN(cells))) {
		int64_t count, from_ms;

		if (!cql_get_int(cells[1], &count) || !cql_get_int(cells[2], &from_ms) ||
		    count < 2 || count > STRIPES_MAX || (count & (count - 1)) != 0)
			return err_set(err, ERR_CORRUPT,
				       "table " STRIPE_TABLE ": a row of owner %.*s is malformed",
				       SLICE_FMT(cells[0]));
		stripes_add(t->stripes, cells[0], (struct stripe_step){ (unsigned)count, from_ms });
	}
	return true;
}

bool stripe_table_load(struct stripe_table *t, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t mono = clock_mono_us(t->clock), wall = clock_wall_us(t->clock);
	struct cql_rows rows = { 0 };

	do {
		const struct cql_call call = { .consistency = t->serial,
					       .page_size = PAGE_ROWS,
					       .paging_state = rows.paging_state };

		if (!raw_run(t->db, call, NULL, mem, &rows, err,
			     "SELECT owner, stripes, from_ms FROM %s." STRIPE_TABLE " WHERE id = 1",
			     t->keyspace) ||
		    !take_page(t, &rows, err))
			return err_wrap(err, "cannot read the stripe counts of owners");
	} while (rows.paging_state.ptr);
	t->loaded_mono = mono;
	t->loaded_wall = wall;
	return true;
}

/* The monotonic clock stops while the machine sleeps, and the wall clock can be set back. */
static int64_t age_us(const struct stripe_table *t)
{
	int64_t mono = clock_mono_us(t->clock) - t->loaded_mono;
	int64_t wall = clock_wall_us(t->clock) - t->loaded_wall;

	return mono > wall ? mono : wall;
}

bool stripe_table_refresh(struct stripe_table *t, struct err *err)
{
	int64_t age = age_us(t);
	bool ok;

	if (age >= USABLE_US)
		return stripe_table_load(t, err);
	if (age < REFRESH_US || atomic_flag_test_and_set(&t->refreshing))
		return true;
	ok = stripe_table_load(t, err);
	atomic_flag_clear(&t->refreshing);
	return ok || age_us(t) < USABLE_US;
}

bool stripe_table_add(struct stripe_table *t, struct slice owner, struct stripe_step step,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	VALUES v = { .n = 3 };

	cql_put_text(&v.bytes, owner);
	cql_put_int(&v.bytes, (int32_t)step.count);
	cql_put_bigint(&v.bytes, step.from_ms);
	return raw_run(t->db, (struct cql_call){ .serial = t->serial }, &v, mem, NULL, err,
		       "INSERT INTO %s." STRIPE_TABLE
		       " (id, owner, stripes, from_ms) VALUES (1, ?, ?, ?) IF NOT EXISTS",
		       t->keyspace) &&
	       stripe_table_load(t, err);
}
