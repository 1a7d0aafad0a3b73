#include "billing/money.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rand.h"

static void decimals_survive_their_text(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 2000; i++) {
		__int128 n = (__int128)(rand_u64(&rand.base) >> i % 64) << i % 50, back;

		assert_true(decimal_parse(slice_str(decimal_text(n, i % 19, mem)), i % 19, &back));
		assert_true(back == n);
	}
}

static void ratios_are_exact_and_round_half_to_even(void **state UNUSED)
{
	const __int128 month = (__int128)30 * 86400, unit = power_of_ten(18);
	__int128 n;

	assert_true(rounded_ratio(5, 1, 1, 2, 1, &n) && n == 2);
	assert_true(rounded_ratio(7, 1, 1, 2, 1, &n) && n == 4);
	/* 1 EiB for a month, at one token of 18 decimals per GiB */
	assert_true(rounded_ratio(month << 60, unit, unit, month << 30, unit, &n) &&
		    n == unit << 30);
	assert_false(rounded_ratio(unit, unit, unit, 1, 1, &n));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(decimals_survive_their_text),
		cmocka_unit_test(ratios_are_exact_and_round_half_to_even),
	};

	return cmocka_run_group_tests_name("money", tests, NULL, NULL);
}
