#include "service/allowance.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)

static void an_allowance_is_the_rest_of_the_quota_with_a_margin(void **state UNUSED)
{
	static const struct {
		struct quota_use use;
		uint64_t bytes;
	} rows[] = {
		{ .use = { .used_bytes = MIB }, .bytes = ALLOWANCE_UNLIMITED },
		{ .use = { .max_bytes = UINT64_MAX - 1 }, .bytes = ALLOWANCE_UNLIMITED },
		{ .use = { .max_bytes = MIB }, .bytes = 5 * MIB },
		{ .use = { .max_bytes = MIB, .used_bytes = 9 * MIB }, .bytes = 4 * MIB },
		{ .use = { .max_bytes = 300 * MIB, .used_bytes = 200 * MIB }, .bytes = 110 * MIB },
		{ .use = { .max_bytes = 300 * MIB,
			   .used_bytes = 200 * MIB,
			   .predecessor_bytes = 100 * MIB },
		  .bytes = 220 * MIB },
		{ .use = { .max_bytes = 100 * MIB, .predecessor_bytes = MIB }, .bytes = 110 * MIB },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(allowance_of_quota(rows[i].use), rows[i].bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_allowance_is_the_rest_of_the_quota_with_a_margin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
