#include "service/billing/pin_levels.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PINS 5000

/* The change in bytes that an event makes. */
static int64_t apply(struct pin_levels *levels, uint32_t pin, uint64_t version, uint64_t before,
		     uint64_t after)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct usage_event e = { .before = { before, before > 0 },
				 .after = { after, after > 0 },
				 true };
	struct event_row row;

	memcpy(e.pin.bytes + 12, &pin, sizeof(pin));
	row = usage_event_row(SLICE_LIT("a"), &e, (int64_t)version + 1, version, mem);
	pin_levels_apply(levels, &row, &e);
	return (int64_t)e.after.bytes - (int64_t)e.before.bytes;
}

static void the_highest_version_wins_in_any_order(void **state UNUSED)
{
	CLEANUP(pin_levels_free) struct pin_levels *levels = pin_levels_new(0, 8192);
	uint64_t highest[PINS] = { 0 };
	int64_t sum = 0, expected = 0;
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (int i = 0; i < 10 * PINS; i++) {
		uint32_t pin = (uint32_t)rand_below(&rand.base, PINS);
		uint64_t version = rand_below(&rand.base, 20);

		sum += apply(levels, pin, version, rand_below(&rand.base, 20), version * 7 % 13);
		highest[pin] = version > highest[pin] ? version : highest[pin];
	}
	for (int pin = 0; pin < PINS; pin++)
		expected += (int64_t)(highest[pin] * 7 % 13);
	assert_int_equal(sum, expected);
}

static void a_pin_that_dropped_out_has_the_size_that_its_event_states(void **state UNUSED)
{
	CLEANUP(pin_levels_free) struct pin_levels *levels = pin_levels_new(0, 64);

	for (uint32_t pin = 0; pin < PINS; pin++)
		assert_int_equal(apply(levels, pin, 1, 0, 100), 100);
	assert_int_equal(apply(levels, PINS - 60, 2, 0, 100), 0);
	assert_int_equal(apply(levels, 0, 2, 0, 0), 0);
	assert_int_equal(apply(levels, 0, 2, 100, 0), -100);
	assert_int_equal(apply(levels, 0, 3, 100, 0), 0);
}

static void of_equal_versions_the_end_wins(void **state UNUSED)
{
	CLEANUP(pin_levels_free) struct pin_levels *levels = pin_levels_new(0, 64);

	for (uint32_t pin = 0; pin < 2; pin++)
		assert_int_equal(apply(levels, pin, 1, 0, 100), 100);
	assert_int_equal(apply(levels, 0, 2, 100, 0), -100);
	assert_int_equal(apply(levels, 0, 2, 100, 100), 0);
	assert_int_equal(apply(levels, 1, 2, 100, 100), 0);
	assert_int_equal(apply(levels, 1, 2, 100, 0), -100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_highest_version_wins_in_any_order),
		cmocka_unit_test(of_equal_versions_the_end_wins),
		cmocka_unit_test(a_pin_that_dropped_out_has_the_size_that_its_event_states),
	};

	return cmocka_run_group_tests_name("pin_levels", tests, NULL, NULL);
}
