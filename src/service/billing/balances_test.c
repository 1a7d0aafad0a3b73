#include "service/billing/balances.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "store/mem/store_mem.h"
#include "store/usage_log.h"

#define JANUARY 22280 /* 2031-01-01 */
#define OWNER   SLICE_LIT("acme")

struct set_clock {
	struct clock base;
	int64_t now_us;
};

static int64_t read_clock(struct clock *clock)
{
	return ((struct set_clock *)clock)->now_us;
}

static void add_event(struct store *store, int64_t day, uint64_t before, uint64_t after)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct usage_event event = { .before = { before, 1 }, .after = { after, 1 } };
	const struct event_row row = usage_event_row(OWNER, &event, day * US_PER_DAY, 1, mem);
	struct err err;

	assert_true(store_append(store, &row, 1, &err));
}

static int64_t bytes_at_start(const struct documents *docs, struct month month)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct day_usage *days;
	struct err err;

	assert_true(balances_days(docs, OWNER, month, month.first, mem, &days, &err));
	return (int64_t)days[0].bytes[0];
}

static void closed_months_are_read_again_only_after_a_drift(void **state UNUSED)
{
	const struct month january = month_of(JANUARY), february = month_of(january.end);
	struct set_clock clock = { { read_clock, read_clock }, (january.end + 1) * US_PER_DAY };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new();
	CLEANUP(store_close) struct store *store = NULL;
	struct rand_seeded rand;
	struct documents docs;
	struct err err;

	rand_init_seeded(&rand, 1);
	assert_true(store_open(store_mem_attach(data, NULL, 0, NULL),
			       &(struct store_options){ 1, &clock.base, &rand.base }, &store,
			       &err));
	docs = (struct documents){ store, &clock.base };
	add_event(store, JANUARY + 3, 0, 100);
	assert_true(balances_close(&docs, OWNER, january, &err));

	/* A clock that is behind dates a change in January.  February then disagrees with the pin totals. */
	add_event(store, JANUARY + 30, 100, 70);
	assert_int_equal(bytes_at_start(&docs, february), 100);
	add_event(store, february.first + 5, 70, 60);
	clock.now_us = (february.end + 1) * US_PER_DAY;
	assert_true(balances_close(&docs, OWNER, february, &err));
	assert_int_equal(bytes_at_start(&docs, february), 70);
	assert_int_equal(bytes_at_start(&docs, month_of(february.end)), 60);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(closed_months_are_read_again_only_after_a_drift),
	};

	return cmocka_run_group_tests_name("billing/balances", tests, NULL, NULL);
}
