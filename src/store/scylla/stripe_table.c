#include "store/scylla/stripe_table.h"

#include "base/single_flight.h"
#include "store/scylla/raw.h"

#define REFRESH_US US_PER_MIN
#define USABLE_US  (4 * US_PER_MIN)
#define PAGE_ROWS  5000

static bool insert(struct stripe_table *t, struct slice owner, unsigned count, int64_t from_ms,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	VALUES v = { .n = 3 };

	cql_put_text(&v.bytes, owner);
	cql_put_int(&v.bytes, (int32_t)count);
	cql_put_bigint(&v.bytes, from_ms);
	return raw_run(t->db, (struct cql_call){ .serial = t->serial }, &v, mem, NULL, err,
		       "INSERT INTO %s." STRIPE_TABLE
		       " (id, owner, stripes, from_ms) VALUES (1, ?, ?, ?) IF NOT EXISTS",
		       t->keyspace);
}

static bool decide(struct stripe_table *t, struct slice owner, struct stripe_step proposed,
		   int64_t from_ms, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	VALUES v = { .n = 4 };

	cql_put_bigint(&v.bytes, from_ms);
	cql_put_text(&v.bytes, owner);
	cql_put_int(&v.bytes, (int32_t)proposed.count);
	cql_put_bigint(&v.bytes, -proposed.from_ms);
	return raw_run(t->db, (struct cql_call){ .serial = t->serial }, &v, mem, NULL, err,
		       "UPDATE %s." STRIPE_TABLE " SET from_ms = ? "
		       "WHERE id = 1 AND owner = ? AND stripes = ? IF from_ms = ?",
		       t->keyspace);
}

/* Sets *again if a step was undecided: only another read shows whose decision won. */
static bool take_page(struct stripe_table *t, struct cql_rows *rows, bool *again, struct err *err)
{
	struct slice cells[3];

	while (cql_next_row(rows, cells, ARRAY_LEN(cells))) {
		struct stripe_step step;
		int64_t count, from_ms;

		if (!cql_get_int(cells[1], &count) || !cql_get_int(cells[2], &from_ms) ||
		    count < 2 || count > STRIPES_MAX || (count & (count - 1)) != 0 ||
		    from_ms == INT64_MIN)
			return err_set(err, ERR_CORRUPT,
				       "table " STRIPE_TABLE ": a row of owner %.*s is malformed",
				       SLICE_FMT(cells[0]));
		step = (struct stripe_step){ (unsigned)count, from_ms < 0 ? -from_ms : from_ms };
		*again |= from_ms < 0;
		if (from_ms >= 0)
			stripes_add(t->stripes, cells[0], step);
		else if (!decide(t, cells[0], step, step.from_ms, err))
			return false;
	}
	return true;
}

static bool read_steps(struct stripe_table *t, bool *again, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows = { 0 };

	*again = false;
	do {
		const struct cql_call call = { .consistency = t->serial,
					       .page_size = PAGE_ROWS,
					       .paging_state = rows.paging_state };

		if (!raw_run(t->db, call, NULL, mem, &rows, err,
			     "SELECT owner, stripes, from_ms FROM %s." STRIPE_TABLE " WHERE id = 1",
			     t->keyspace) ||
		    !take_page(t, &rows, again, err))
			return false;
	} while (rows.paging_state.ptr);
	return true;
}

bool stripe_table_load(struct stripe_table *t, struct err *err)
{
	int64_t mono = clock_mono_us(t->clock), wall = clock_wall_us(t->clock);
	unsigned invalidations = t->invalidations;
	bool again;

	do {
		if (!read_steps(t, &again, err))
			return err_wrap(err, "cannot read the stripe counts of owners");
	} while (again);
	t->loaded_mono = mono;
	t->loaded_wall = wall;
	t->loaded_invalidations = invalidations;
	return true;
}

void stripe_table_invalidate(struct stripe_table *t)
{
	t->invalidations++;
}

/* The monotonic clock stops while the machine sleeps, and the wall clock can be set back. */
static int64_t age_us(const struct stripe_table *t)
{
	int64_t mono = clock_mono_us(t->clock) - t->loaded_mono;
	int64_t wall = clock_wall_us(t->clock) - t->loaded_wall;

	return mono > wall ? mono : wall;
}

static bool is_usable(const struct stripe_table *t)
{
	return age_us(t) < USABLE_US && t->loaded_invalidations == t->invalidations;
}

static bool load_unless_usable(void *table, struct err *err)
{
	return is_usable(table) || stripe_table_load(table, err);
}

/* Concurrent serial reads of one partition would time each other out. */
bool stripe_table_refresh(struct stripe_table *t, struct err *err)
{
	bool ok;

	while (!is_usable(t))
		if (!single_flight_run(t->loads, SLICE_LIT(""), load_unless_usable, t, err))
			return false;
	if (age_us(t) < REFRESH_US || atomic_flag_test_and_set(&t->refreshing))
		return true;
	ok = stripe_table_load(t, err);
	atomic_flag_clear(&t->refreshing);
	return ok || age_us(t) < USABLE_US;
}

bool stripe_table_propose(struct stripe_table *t, struct slice owner, struct stripe_step step,
			  struct err *err)
{
	return insert(t, owner, step.count, -step.from_ms, err);
}

bool stripe_table_decide(struct stripe_table *t, struct slice owner, struct stripe_step proposed,
			 int64_t from_ms, struct err *err)
{
	return decide(t, owner, proposed, from_ms, err) && stripe_table_load(t, err);
}

bool stripe_table_add(struct stripe_table *t, struct slice owner, struct stripe_step step,
		      struct err *err)
{
	return insert(t, owner, step.count, step.from_ms, err) && stripe_table_load(t, err);
}
