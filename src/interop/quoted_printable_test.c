#include "interop/quoted_printable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/cleanup.h"

static void text_decodes_wherever_it_is_cut(void **state UNUSED)
{
	const struct slice text = SLICE_LIT("a=3Db=\r\nc  \r\n=zz=4a\nend");
	struct err err;

	for (size_t cut = 0; cut <= text.len; cut++) {
		CLEANUP(buf_free) struct buf line = { 0 };
		CLEANUP(buf_free) struct buf out = { 0 };

		assert_true(
			quoted_printable_feed(&line, SLICE_OF(text.ptr, cut), false, &out, &err));
		assert_true(quoted_printable_feed(&line, SLICE_OF(text.ptr + cut, text.len - cut),
						  true, &out, &err));
		assert_true(slice_eq_str(buf_slice(&out), "a=bc\r\n=zzJ\nend"));
	}
}

static void a_line_has_a_limit(void **state UNUSED)
{
	CLEANUP(buf_free) struct buf line = { 0 };
	CLEANUP(buf_free) struct buf out = { 0 };
	struct err err;

	for (size_t i = 0; i <= 4096; i++)
		assert_int_equal(quoted_printable_feed(&line, SLICE_LIT("x"), false, &out, &err),
				 i < 4096);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(text_decodes_wherever_it_is_cut),
		cmocka_unit_test(a_line_has_a_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
