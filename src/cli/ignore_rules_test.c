#include "cli/ignore_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void rules_match_as_in_git(void **state UNUSED)
{
	static const struct {
		const char *rules, *path;
		bool ignored, is_directory;
	} cases[] = {
		{ "*.log", "a/b.log", true },
		{ "*.log", "a.logs", false },
		{ "*.log\r\n!keep.log  \r\n", "a/keep.log", false },
		{ "# a\n\n/\n!", "# a", false },
		{ "\\#a", "#a", true },
		{ "build/", "x/build", true, true },
		{ "build/", "x/build", false },
		{ "/top", "top", true },
		{ "/top", "a/top", false },
		{ "a/*.o", "a/b.o", true },
		{ "a/*.o", "a/b/c.o", false },
		{ "a/**/z", "a/z", true },
		{ "a/**/z", "a/z/b/z", true },
		{ "a/**", "a", false, true },
		{ "a/**", "a/b/c", true },
		{ "?[0-9]", "a/v1", true },
		{ .rules = "caf\u00e9/*", .path = "cafe\u0301/a", .ignored = true },
		{ .rules = "e\u0301*", .path = "\u00e9t\u00e9", .ignored = true },
		{ .rules = "*.log", .path = "\xff.log", .ignored = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct ignore_rules rules = { 0 };

		assert_true(ignore_rules_add(&rules, slice_str(cases[i].rules), mem,
					     &(struct err){ 0 }));
		if (ignore_rules_match(&rules, cases[i].path, cases[i].is_directory) !=
		    cases[i].ignored)
			fail_msg("%s on %s", cases[i].rules, cases[i].path);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(rules_match_as_in_git) };

	return cmocka_run_group_tests_name("cli/ignore_rules", tests, NULL, NULL);
}
