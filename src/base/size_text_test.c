#include "base/size_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_size_has_the_largest_unit_and_a_decimal_below_100(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(size_text(0, mem), "0 B");
	assert_string_equal(size_text(1023, mem), "1023 B");
	assert_string_equal(size_text(1024, mem), "1.0 KiB");
	assert_string_equal(size_text(12.5 * 0x1p20, mem), "12.5 MiB");
	assert_string_equal(size_text(100 * 0x1p30, mem), "100 GiB");
	assert_string_equal(size_text(0x1p60, mem), "1024 PiB");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_size_has_the_largest_unit_and_a_decimal_below_100),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
