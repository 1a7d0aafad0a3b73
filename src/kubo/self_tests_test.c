#include "kubo/self_tests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "kubo/probes.h"

static void each_required_command_with_an_input_has_a_test(void **state UNUSED)
{
	for (unsigned i = 0; i < KUBO_NEEDED_COMMANDS; i++) {
		const char *name = kubo_needed_command(i);
		const bool has_input =
			strcmp(name, "id") != 0 && !slice_starts_with(slice_str(name), "repo/");

		assert_int_equal(self_test_of(name) < SELF_TESTS, has_input);
	}
	assert_int_equal(self_test_of("cat?arg=ls"), TEST_CAT);
	assert_int_equal(self_test_of("GET /ipfs/bafkqaaa"), SELF_TESTS);
}

static void only_unknown_errors_and_a_full_disk_are_doubted(void **state UNUSED)
{
	static const struct {
		const char *text;
		bool doubted;
	} rows[] = {
		{ "open /blocks/.temp/1: read-only file system", true },
		{ "write /datastore/1.log: no space left on device", true },
		{ "no link named \"a\" under bafkqaaa", false },
		{ "block was not found locally (offline)", false },
		{ "could not resolve name", false },
		{ "routing: not found", false },
		{ "context canceled", false },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(self_test_doubts(kubo_classify(500, rows[i].text), rows[i].text),
				 rows[i].doubted);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_required_command_with_an_input_has_a_test),
		cmocka_unit_test(only_unknown_errors_and_a_full_disk_are_doubted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
