#include "interop/tar.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>

#include "base/cleanup.h"

/* The length of a pax record counts its own digits, so it jumps near 1,000. */
static void a_path_of_any_length_precedes_a_valid_header(void **state UNUSED)
{
	const uint64_t size = UINT64_C(1) << 40;
	char path[1100];

	memset(path, 'p', sizeof(path));
	for (size_t len = 1; len < sizeof(path); len++) {
		const struct tar_member file = { .type = TAR_TYPE_FILE,
						 .path = SLICE_OF(path, len),
						 .size = size };
		CLEANUP(buf_free) struct buf out = { 0 };
		struct tar_entry entry;
		struct err err;

		tar_add_header(&out, &file);
		assert_int_equal(out.len % TAR_BLOCK, 0);
		assert_true(tar_read_header(out.ptr + out.len - TAR_BLOCK, &entry, &err));
		assert_int_equal(entry.size, size);
		assert_int_equal(out.len > TAR_BLOCK, len > TAR_NAME_MAX);
		if (len <= TAR_NAME_MAX)
			continue;
		assert_true(tar_read_header(out.ptr, &entry, &err));
		assert_int_equal(strtoull((const char *)out.ptr + TAR_BLOCK, NULL, 10), entry.size);
		assert_int_equal(out.ptr[TAR_BLOCK + entry.size - 1], '\n');
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_path_of_any_length_precedes_a_valid_header),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
