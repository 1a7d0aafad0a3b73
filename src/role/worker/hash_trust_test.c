#include "role/worker/hash_trust.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void only_a_restart_with_the_setting_ends_the_doubt(void **state UNUSED)
{
	const struct kubo_process young = { .from_us = 100, .until_us = 200, .from_start = true };
	const struct kubo_process old = { .from_us = 100, .until_us = 200 };
	const struct {
		int64_t before, after;
		bool is_set;
		struct kubo_process process;
	} cases[] = {
		{ .before = 0, .is_set = true, .after = 0 },
		{ .before = 0, .process = old, .after = 200 },
		{ .before = 0, .after = UNHASHED_AT_UNKNOWN },
		{ .before = UNHASHED_AT_UNKNOWN, .is_set = true, .process = young, .after = 200 },
		{ .before = 150, .is_set = true, .process = young, .after = 150 },
		{ .before = 50, .is_set = true, .process = young, .after = 0 },
		{ .before = 50, .is_set = true, .process = old, .after = 50 },
		{ .before = 50, .is_set = true, .after = 50 },
		{ .before = 50, .process = young, .after = 200 },
		{ .before = 900, .is_set = true, .process = young, .after = 200 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(hash_trust_next(cases[i].before, cases[i].is_set,
						 cases[i].process),
				 cases[i].after);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_restart_with_the_setting_ends_the_doubt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
