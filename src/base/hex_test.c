#include "base/hex.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void only_digits_are_accepted(void **state UNUSED)
{
	for (unsigned c = 0; c <= UINT8_MAX; c++) {
		const uint8_t text[] = { 'a', (uint8_t)c, (uint8_t)c, '0' };
		const bool is_lower = c != 0 && strchr("0123456789abcdef", (int)c);
		const bool is_upper = c >= 'A' && c <= 'F';
		uint8_t out[2];

		assert_int_equal(hex_parse(SLICE_OF(text, 4), out, 2), is_lower || is_upper);
		assert_int_equal(hex_parse_lower(SLICE_OF(text, 4), out, 2), is_lower);
	}
}

static void the_length_must_match(void **state UNUSED)
{
	uint8_t out[2];

	assert_true(hex_parse(SLICE_LIT("0aF1"), out, 2));
	assert_memory_equal(out, "\x0a\xf1", 2);
	assert_false(hex_parse(SLICE_LIT("0aF"), out, 2));
	assert_false(hex_parse(SLICE_LIT("0aF100"), out, 2));
	assert_false(hex_parse(SLICE_LIT("0a F1"), out, 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_digits_are_accepted),
		cmocka_unit_test(the_length_must_match),
	};

	return cmocka_run_group_tests_name("base/hex", tests, NULL, NULL);
}
