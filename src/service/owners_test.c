#include "service/owners.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "service/store_test.h"
#include "store/store_ops.h"

static void an_owner_without_a_bound_has_none_whatever_holds_for_the_others(void **state UNUSED)
{
	const struct owner_bounds all = { .max_pins = 3,
					  .max_requests_per_s = 5,
					  .max_fetches = 4 };
	const struct {
		struct owner_row row;
		struct owner_bounds holds;
		enum owners_room for_ten;
	} cases[] = {
		{ { .owner = SLICE_LIT("silent") }, all, OWNERS_NO_PINS },
		{ { .owner = SLICE_LIT("unbound"),
		    .max_pins = OWNER_UNBOUND,
		    .max_requests_per_s = (uint32_t)OWNER_UNBOUND,
		    .max_fetches = (uint32_t)OWNER_UNBOUND },
		  { .max_fetches = 4 },
		  OWNERS_ROOM },
		{ { .owner = SLICE_LIT("more"),
		    .max_pins = 10,
		    .max_requests_per_s = 9,
		    .max_fetches = 9 },
		  { .max_pins = 10, .max_requests_per_s = 9, .max_fetches = 4 },
		  OWNERS_ROOM },
		{ { .owner = SLICE_LIT("less"), .max_pins = 2, .max_fetches = 1 },
		  { .max_pins = 2, .max_requests_per_s = 5, .max_fetches = 1 },
		  OWNERS_NO_PINS },
	};
	CLEANUP(test_store_close) struct test_store t;
	struct owners *owners;
	struct err err;

	test_store_open(&t, NULL);
	owners = owners_new(t.store, &t.clock, &all);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct owner_bounds b = owners_bounds(owners, &cases[i].row);
		enum owners_room room;

		assert_int_equal(b.max_pins, cases[i].holds.max_pins);
		assert_int_equal(b.max_requests_per_s, cases[i].holds.max_requests_per_s);
		assert_int_equal(b.max_fetches, cases[i].holds.max_fetches);
		assert_true(owners_reserve(owners, &cases[i].row, 10, &room, &err));
		assert_int_equal(room, cases[i].for_ten);
	}
	owners_free(owners);
}

static void a_row_of_an_owner_is_only_replaced_by_who_has_seen_it(void **state UNUSED)
{
	const struct owner_bounds none = { 0 };
	struct owner_row row = { .owner = SLICE_LIT("alice"), .max_pins = 3 };
	CLEANUP(test_store_close) struct test_store t;
	const struct owner_row *shown;
	struct owners *owners;
	struct err err;
	bool done;

	test_store_open(&t, NULL);
	owners = owners_new(t.store, &t.clock, &none);
	assert_true(owners_set(owners, NULL, &row, &done, &err) && done);
	row.max_pins = 4;
	assert_true(owners_set(owners, NULL, &row, &done, &err));
	assert_false(done);
	assert_true(owners_get(owners, row.owner, t.mem, &shown, &err));
	assert_int_equal(shown->max_pins, 3);
	owners_free(owners);
}

static const struct owner_row alice = { .owner = { (const uint8_t *)"alice", 5 } };

/* Another owner whose name falls into the same place of a table of 2^n places, n up to 10. */
static struct slice name_beside(struct test_store *t, const char *owner)
{
	for (unsigned i = 0;; i++) {
		struct slice name = slice_str(arena_printf(t->mem, "o%u", i));

		if (slice_hash(name) % 1024 == slice_hash(slice_str(owner)) % 1024)
			return name;
	}
}

static void what_an_owner_has_in_flight_counts_whoever_calls_in_between(void **state UNUSED)
{
	const struct owner_bounds all = { .max_pins = 10 };
	const struct owner_row *row;
	CLEANUP(test_store_close) struct test_store t;
	struct owners *owners;
	enum owners_room room;
	struct err err;

	test_store_open(&t, NULL);
	owners = owners_new(t.store, &t.clock, &all);
	for (unsigned i = 0; i < 3; i++) {
		assert_true(owners_reserve(owners, &alice, 6, &room, &err));
		assert_int_equal(room, i == 0 ? OWNERS_ROOM : OWNERS_NO_PINS);
		assert_true(owners_get(owners, name_beside(&t, "alice"), t.mem, &row, &err));
		t.now += 2 * US_PER_S;
	}
	owners_settle(owners, alice.owner, 6, 0);
	assert_true(owners_reserve(owners, &alice, 10, &room, &err));
	assert_int_equal(room, OWNERS_ROOM);
	owners_free(owners);
}

/* A store where somebody does something while totals are read. */
struct meanwhile {
	struct store_ops ops;
	const struct store_ops *inner;
	struct test_store t;
	struct owners *owners;
	void (*call)(struct meanwhile *m);
};

static bool read_meanwhile(struct store_backend *b, const struct store_query *q, store_row_fn *each,
			   void *ctx, struct err *err)
{
	struct meanwhile *m = CONTAINER_OF(b->ops, struct meanwhile, ops);
	void (*call)(struct meanwhile *m) = m->call;

	if (q->table == TABLE_OWNER_TOTALS && call) {
		m->call = NULL;
		call(m);
	}
	return m->inner->read(b, q, each, ctx, err);
}

static void open_meanwhile(struct meanwhile *m, const struct owner_bounds *all)
{
	struct store_options options = { .instance = 1 };
	struct store_backend *backend;
	struct err err;

	test_store_open(&m->t, NULL);
	store_close(m->t.store);
	backend = store_mem_attach(m->t.data, &m->t.clock, 0, NULL);
	m->inner = backend->ops;
	m->ops = *m->inner;
	m->ops.read = read_meanwhile;
	backend->ops = &m->ops;
	options.clock = &m->t.clock;
	options.rand = &m->t.rand.base;
	assert_true(store_open(backend, &options, &m->t.store, &err));
	m->owners = owners_new(m->t.store, &m->t.clock, all);
}

static enum owners_room reserve(struct meanwhile *m, size_t n)
{
	enum owners_room room;
	struct err err;

	assert_true(owners_reserve(m->owners, &alice, n, &room, &err));
	return room;
}

static void she_asks_too(struct meanwhile *m)
{
	assert_int_equal(reserve(m, 0), OWNERS_ROOM);
}

static void another_asks_too(struct meanwhile *m)
{
	const struct owner_row *row;
	struct err err;

	assert_true(owners_get(m->owners, name_beside(&m->t, "alice"), m->t.mem, &row, &err));
}

static void what_came_counts_once_whoever_reads_the_totals_at_the_same_time(void **state UNUSED)
{
	static void (*const calls[])(struct meanwhile *m) = { NULL, another_asks_too,
							      she_asks_too };
	const struct owner_bounds all = { .max_pins = 10 };

	for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
		struct meanwhile m = { 0 };

		open_meanwhile(&m, &all);
		assert_int_equal(reserve(&m, 10), OWNERS_ROOM);
		owners_settle(m.owners, alice.owner, 10, 10); /* and were lost: none is there */
		assert_int_equal(reserve(&m, 1), OWNERS_NO_PINS);
		m.t.now += 2 * US_PER_S;
		m.call = calls[i];
		assert_int_equal(reserve(&m, 11), OWNERS_NO_PINS);
		assert_null(m.call);
		assert_int_equal(reserve(&m, 10), OWNERS_ROOM);
		assert_int_equal(reserve(&m, 1), OWNERS_NO_PINS);
		owners_free(m.owners);
		test_store_close(&m.t);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_owner_without_a_bound_has_none_whatever_holds_for_the_others),
		cmocka_unit_test(a_row_of_an_owner_is_only_replaced_by_who_has_seen_it),
		cmocka_unit_test(what_an_owner_has_in_flight_counts_whoever_calls_in_between),
		cmocka_unit_test(what_came_counts_once_whoever_reads_the_totals_at_the_same_time),
	};

	return cmocka_run_group_tests_name("owners", tests, NULL, NULL);
}
