#include "base/percent.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rand.h"

static void each_set_keeps_its_own_bytes(void **state UNUSED)
{
	static const struct {
		enum percent_keep keep;
		const char *want;
	} cases[] = {
		{ PERCENT_KEEP_UNRESERVED, "%20aZ9-._~%2F%2B%20%25%00%7F%C3%A9%20" },
		{ PERCENT_KEEP_FORM, "%20aZ9-._%7E%2F%2B%20%25%00%7F%C3%A9%20" },
		{ PERCENT_KEEP_VISIBLE, "%20aZ9-._~/+%20%25%00%7F%C3%A9%20" },
		{ PERCENT_KEEP_HEADER, "%20aZ9-._~/+ %25%00%7F%C3%A9%20" },
	};
	const struct slice text = SLICE_LIT(" aZ9-._~/+ %\0\x7f\xc3\xa9 ");
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(percent_encode_as(text, cases[i].keep, mem), cases[i].want);
	assert_string_equal(percent_encode(text, mem), cases[0].want);
	assert_string_equal(percent_encode((struct slice){ 0 }, mem), "");
}

static uint8_t take_byte(const char **at)
{
	const char *p = *at;

	*at += *p == '%' ? 3 : 1;
	return *p == '%' ? (uint8_t)strtoul((char[]){ p[1], p[2], 0 }, NULL, 16) : (uint8_t)*p;
}

static void random_bytes_decode_to_themselves(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned round = 0; round < 4000; round++) {
		CLEANUP(buf_free) struct buf out = { 0 };
		uint8_t bytes[40];
		const struct slice text = SLICE_OF(bytes, rand_below(&rand.base, sizeof(bytes)));
		const char *at;

		rand_fill(&rand.base, bytes, sizeof(bytes));
		buf_add_byte(&out, '=');
		percent_add(&out, text, (enum percent_keep)(round % 4));
		buf_add_byte(&out, 0);
		at = (const char *)out.ptr;
		assert_int_equal(*at++, '=');
		for (size_t i = 0; i < text.len; i++) {
			assert_in_range(*at, ' ', '~');
			assert_int_equal(take_byte(&at), bytes[i]);
		}
		assert_string_equal(at, "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_set_keeps_its_own_bytes),
		cmocka_unit_test(random_bytes_decode_to_themselves),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
