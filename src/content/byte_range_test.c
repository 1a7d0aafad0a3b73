#include "content/byte_range.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/attr.h"

static void reads_one_range(void **state UNUSED)
{
	static const struct {
		const char *value;
		uint64_t size;
		struct byte_range range;
	} rows[] = {
		{ "bytes=0-0", 10, { 206, 0, 1 } },
		{ "Bytes=2-", 10, { 206, 2, 8 } },
		{ "bytes=2-99999999999999999999999", 10, { 206, 2, 8 } },
		{ "bytes=-3", 10, { 206, 7, 3 } },
		{ "bytes=-30", 10, { 206, 0, 10 } },
		{ "bytes=10-", 10, { 416 } },
		{ "bytes=-0", 10, { 416 } },
		{ "bytes=0-", 0, { 416 } },
		{ "", 10, { 200, 0, 10 } },
		{ "bytes=-", 10, { 200, 0, 10 } },
		{ "bytes=3", 10, { 200, 0, 10 } },
		{ "bytes=3-2", 10, { 200, 0, 10 } },
		{ "bytes=0-1,4-5", 10, { 200, 0, 10 } },
		{ "lines=0-1", 10, { 200, 0, 10 } },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct byte_range got =
			byte_range_parse(slice_str(rows[i].value), rows[i].size);

		assert_int_equal(got.status, rows[i].range.status);
		assert_int_equal(got.offset, rows[i].range.offset);
		assert_int_equal(got.length, rows[i].range.length);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(reads_one_range) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
