/* The names of entries and marks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "offsite/marks.h"

#define PIN "01MB3K2Q8F0000Z4C1X7W9D2HT"

static void an_entry_has_one_name_for_each_revision(void **state UNUSED)
{
	static const char *const strays[] = {
		PIN,          PIN ".0.json",          PIN ".01.json",         PIN ".-1.json",
		PIN "..json", PIN ".4294967296.json", PIN ".conflict-1.json", "pin.json",
	};
	struct entry_name name;

	assert_true(entry_name_parse(PIN ".json", &name));
	assert_int_equal(name.revision, 0);
	assert_true(entry_name_parse(PIN ".12.json", &name));
	assert_int_equal(name.revision, 12);
	for (size_t i = 0; i < ARRAY_LEN(strays); i++)
		assert_false(entry_name_parse(strays[i], &name));
}

static void the_paths_of_marks_sort_by_serial(void **state UNUSED)
{
	static const uint64_t serials[] = { 1, 9, 10, 99, 100, 999, 1000, INT64_MAX / 2 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *previous = "";
	struct writer_mark read;

	for (size_t i = 0; i < ARRAY_LEN(serials); i++) {
		const struct writer_mark mark = { .serial = serials[i], .epoch = UINT64_MAX - i };
		const char *path = mark_path(&mark, mem);

		assert_true(strcmp(previous, path) < 0);
		assert_true(mark_name_parse(strchr(path, '/') + 1, &read));
		assert_int_equal(read.serial, mark.serial);
		assert_int_equal(read.epoch, mark.epoch);
		previous = path;
	}
	assert_false(mark_name_parse("0000000000000000000-0000000000000001.json", &read));
	assert_false(mark_name_parse("9999999999999999999-0000000000000001.json", &read));
	assert_false(mark_name_parse("0000000000000000001-0000000000000001.json.tmp", &read));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_entry_has_one_name_for_each_revision),
		cmocka_unit_test(the_paths_of_marks_sort_by_serial),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
