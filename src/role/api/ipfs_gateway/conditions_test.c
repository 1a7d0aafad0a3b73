#include "role/api/ipfs_gateway/conditions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MTIME   1000000000
#define THEN    "Sun, 09 Sep 2001 01:46:40 GMT"
#define EARLIER "Sun, 09 Sep 2001 01:46:39 GMT"

static void conditions_apply_in_their_order(void **state UNUSED)
{
	static const struct {
		struct http_header headers[2];
		struct byte_range expected;
	} rows[] = {
#define H(name, value) { SLICE_LIT(name), SLICE_LIT(value) }
		{ { H("Accept", "*/*") }, { 200, 0, 100 } },
		{ { H("If-None-Match", "\"b\", W/\"a\"") }, { 304 } },
		{ { H("If-None-Match", "\"b\""), H("If-Modified-Since", THEN) }, { 200, 0, 100 } },
		{ { H("If-Modified-Since", THEN) }, { 304 } },
		{ { H("If-Modified-Since", EARLIER) }, { 200, 0, 100 } },
		{ { H("If-Match", "W/\"a\""), H("If-None-Match", "*") }, { 412 } },
		{ { H("If-Match", "*"), H("If-Unmodified-Since", EARLIER) }, { 200, 0, 100 } },
		{ { H("If-Unmodified-Since", EARLIER) }, { 412 } },
		{ { H("Range", "bytes=10-19") }, { 206, 10, 10 } },
		{ { H("Range", "bytes=200-, -5, 0-1") }, { 206, 95, 5 } },
		{ { H("Range", "bytes=0-, 1-") }, { 200, 0, 100 } },
		{ { H("Range", "bytes=100-") }, { 416 } },
		{ { H("Range", "bytes=0-1,x") }, { 400 } },
		{ { H("Range", "lines=0-1") }, { 400 } },
		{ { H("Range", "bytes=1-"), H("If-Range", THEN) }, { 206, 1, 99 } },
		{ { H("Range", "bytes=1-"), H("If-Range", "W/\"a\"") }, { 200, 0, 100 } },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct file_conditions conditions = file_conditions_of(&(struct http_request){
			.headers = rows[i].headers,
			.n_headers = rows[i].headers[1].name.len > 0 ? 2 : 1 });
		const struct byte_range got =
			file_conditions_apply(&conditions, "\"a\"", MTIME, 100, mem);

		assert_int_equal(got.status, rows[i].expected.status);
		assert_int_equal(got.offset, rows[i].expected.offset);
		assert_int_equal(got.length, rows[i].expected.length);
	}
	assert_string_equal(http_date_text(MTIME, mem), THEN);
}

static void a_file_without_a_time_ignores_dates(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct file_conditions since = { .if_modified_since = SLICE_LIT(THEN) };

	assert_int_equal(file_conditions_apply(&since, "\"a\"", 0, 100, mem).status, 200);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(conditions_apply_in_their_order),
		cmocka_unit_test(a_file_without_a_time_ignores_dates),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
