#include "base/text_input.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

/* Decodes `input` in random pieces of up to `piece_max` bytes. */
static bool decode(const char *encoding, struct slice input, size_t piece_max, struct rand *rand,
		   struct buf *out, struct err *err)
{
	CLEANUP(text_decoder_free) struct text_decoder decoder = { .encoding = encoding };

	for (size_t at = 0, n; at < input.len; at += n) {
		n = 1 + rand_below(rand, input.len - at < piece_max ? input.len - at : piece_max);
		if (!text_decode(&decoder, SLICE_OF(input.ptr + at, n), false, out, err))
			return false;
	}
	return text_decode(&decoder, SLICE_LIT(""), true, out, err);
}

static void any_split_gives_the_same_text_and_error(void **state UNUSED)
{
	const struct {
		const char *encoding;
		struct slice input;
		const char *text, *error;
	} cases[] = {
		{ NULL, SLICE_LIT(""), "" },
		{ NULL, SLICE_LIT("\xef\xbb\xbfx\r\ny\rz\n\r\n"), "x\ny\nz\n\n" },
		{ NULL, SLICE_LIT("x\xef\xbb\xbf\xf0\x9f\x93\x8c"),
		  "x\xef\xbb\xbf\xf0\x9f\x93\x8c" },
		{ "Windows-1252", SLICE_LIT("caf\xe9 \x80\r\n"), "caf\xc3\xa9 \xe2\x82\xac\n" },
		{ "Windows-1258", SLICE_LIT("xa"), "xa" },
		{ "UTF-16", SLICE_LIT("\xfe\xff\x4e\x0a\xd8\x3d\xdc\xcc"),
		  "\xe4\xb8\x8a\xf0\x9f\x93\x8c" },
		{ "UTF-16LE", SLICE_LIT("\xff\xfex\0\r\0\n\0"), "x\n" },
		{ NULL, SLICE_LIT("x\r\ncaf\xe9\ny"), "x\ncaf", "line 2: The input is not UTF-8" },
		{ NULL, SLICE_LIT("x\r\xe2\x82"), "x\n", "line 2: " },
		{ NULL, SLICE_LIT("\xed\xa0\x80"), "", "line 1: " },
		{ NULL, SLICE_LIT("PK\3\4\x14\0\n"), "PK\3\4\x14", "line 1: " },
		{ NULL, SLICE_LIT("\xff\xfex\0"), "", "line 1: " },
		{ "UTF-8", SLICE_LIT("\xf4\x90\x80\x80"), "", "line 1: " },
		{ "Windows-1252", SLICE_LIT("x\n\x81y"), "x\n",
		  "line 2: The input is not Windows-1252" },
		{ "Windows-1252", SLICE_LIT("x\0y\0"), "x", "line 1: " },
		{ "UTF-16", SLICE_LIT("\xff\xfex\0y"), "x", "line 1: " },
		{ "UTF-16", SLICE_LIT("\xff\xfe\x3d\xd8x\0"), "", "line 1: " },
	};
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t round = 0; round < 50 * ARRAY_LEN(cases); round++) {
		const size_t i = round % ARRAY_LEN(cases);
		CLEANUP(buf_free) struct buf out = { 0 };
		struct err err;
		const bool ok =
			decode(cases[i].encoding, cases[i].input, 9, &rand.base, &out, &err);

		if (!slice_eq_str(buf_slice(&out), cases[i].text) || ok != !cases[i].error)
			fail_msg("case %zu gave %d and \"%.*s\"", i, ok,
				 SLICE_FMT(buf_slice(&out)));
		if (cases[i].error)
			assert_true(slice_starts_with(slice_str(err.text), cases[i].error));
	}
}

static void a_piece_may_grow_beyond_one_conversion(void **state UNUSED)
{
	CLEANUP(buf_free) struct buf input = { 0 }, expected = { 0 }, out = { 0 };
	struct rand_seeded rand;
	struct err err;

	for (size_t i = 0; i < 100000; i++) {
		buf_add_str(&input, "\x80");
		buf_add_str(&expected, "\xe2\x82\xac");
	}
	rand_init_seeded(&rand, 1);
	assert_true(decode("Windows-1252", buf_slice(&input), input.len, &rand.base, &out, &err));
	assert_true(slice_eq(buf_slice(&out), buf_slice(&expected)));
}

static void an_encoding_that_could_lose_text_is_refused(void **state UNUSED)
{
	struct err err;

	assert_true(text_encoding_check("cp1252", &err));
	assert_false(text_encoding_check("", &err));
	assert_false(text_encoding_check("UTF-8//IGNORE", &err));
	assert_false(text_encoding_check("Klingon", &err));
}

static void trimming_removes_invisible_spaces(void **state UNUSED)
{
	assert_true(slice_eq_str(text_trim(SLICE_LIT("\xc2\xa0 a b\t\xe2\x80\x8b\r\n")), "a b"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_split_gives_the_same_text_and_error),
		cmocka_unit_test(a_piece_may_grow_beyond_one_conversion),
		cmocka_unit_test(an_encoding_that_could_lose_text_is_refused),
		cmocka_unit_test(trimming_removes_invisible_spaces),
	};

	return cmocka_run_group_tests_name("base/text_input", tests, NULL, NULL);
}
