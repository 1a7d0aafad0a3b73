#include "cli/word_wrap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/cleanup.h"

static void assert_wrapped(const char *first, const char *second, const char *expected)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct word_wrap wrap = { .width = 10 };

	word_wrap_add(&wrap, slice_str(first), &out);
	word_wrap_add(&wrap, slice_str(second), &out);
	buf_add_byte(&out, 0);
	assert_string_equal((const char *)out.ptr, expected);
}

static void lines_break_between_words_and_keep_their_indentation(void **state UNUSED)
{
	assert_wrapped("one two", " three\n", "one two\nthree\n");
	assert_wrapped("  one two three\n", "four", "  one two\n  three\nfour");
	assert_wrapped("één twéé x", "", "één twéé x");
}

static void commands_and_long_words_stay_whole(void **state UNUSED)
{
	assert_wrapped("Run `pinfold pin ls`. Now", "", "Run\n`pinfold pin ls`.\nNow");
	assert_wrapped("bafybeigdyrzt5\n", "", "bafybeigdyrzt5\n");
}

static void progress_lines_and_prompts_are_unchanged(void **state UNUSED)
{
	assert_wrapped("\r1 of 200 files", "\r2 of 200 files", "\r1 of 200 files\r2 of 200 files");
	assert_wrapped("\r\x1b[K", "one two three", "\r\x1b[Kone two\nthree");
	assert_wrapped("Go on? ", "", "Go on? ");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lines_break_between_words_and_keep_their_indentation),
		cmocka_unit_test(commands_and_long_words_stay_whole),
		cmocka_unit_test(progress_lines_and_prompts_are_unchanged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
