#include "base/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

static void delays_grow_to_their_limit(void **state UNUSED)
{
	static const struct {
		struct backoff backoff;
		uint64_t earlier;
		int64_t want;
	} cases[] = {
		{ { 1, 60, 2 }, 0, 1 },         { { 1, 60, 2 }, 5, 32 },
		{ { 1, 60, 2 }, 6, 60 },        { { 15, 43200, 3 }, 7, 32805 },
		{ { 15, 43200, 3 }, 8, 43200 }, { { 9, 5, 2 }, 0, 5 },
		{ { 0, 5, 2 }, UINT64_MAX, 0 }, { { 1, INT64_MAX, 3 }, UINT64_MAX, INT64_MAX },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(backoff_delay(cases[i].backoff, cases[i].earlier), cases[i].want);
}

static void jitter_reaches_both_ends(void **state UNUSED)
{
	assert_int_equal(backoff_jitter(3, 7, 0), 3);
	assert_int_equal(backoff_jitter(3, 7, 4), 7);
	assert_int_equal(backoff_jitter(3, 7, 5), 3);
	assert_int_equal(backoff_jitter(7, 3, 1), 3);
	assert_int_equal(backoff_jitter(0, INT64_MAX, UINT64_MAX), INT64_MAX);
}

static void random_schedules_are_monotonic_and_bounded(void **state UNUSED)
{
	struct rand_seeded seeded;
	struct rand *rand = &seeded.base;

	rand_init_seeded(&seeded, 1);
	for (int round = 0; round < 2000; round++) {
		struct backoff backoff = { .first = 1 + (int64_t)rand_below(rand, 1000000) };
		int64_t previous = 0;

		backoff.max = (int64_t)rand_below(rand, UINT64_C(1) << (round % 64));
		backoff.factor = 2 + (unsigned)rand_below(rand, 3);
		for (uint64_t n = 0; n < 64; n++) {
			const int64_t delay = backoff_delay(backoff, n);

			assert_in_range(delay, previous, backoff.max);
			assert_in_range(backoff_jitter(previous, delay, rand_u64(rand)), previous,
					delay);
			previous = delay;
		}
		assert_int_equal(previous, backoff.max);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(delays_grow_to_their_limit),
		cmocka_unit_test(jitter_reaches_both_ends),
		cmocka_unit_test(random_schedules_are_monotonic_and_bounded),
	};

	return cmocka_run_group_tests_name("base/backoff", tests, NULL, NULL);
}
