#include "cli/guess.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_guess_knows_synonyms_and_stays_in_its_group(void **state UNUSED)
{
	static const char *const cases[][3] = {
		{ "pins", "", "pin ls" },
		{ "nodes", "", "node ls" },
		{ "keys", "list", "key ls" },
		{ "key", "delete", "key revoke" },
		{ "owner", "add", "owner set" },
		{ "tenants", "", "owner ls" },
		{ "upload", "a.txt", "add" },
		{ "unpin", "x", "pin rm" },
		{ "rm", "", "pin rm" },
		{ "backup", "", "store backup" },
		{ "show", "", "pin get" },
		{ "stauts", "", "status" },
		{ "pn", "add", "pin add" },
		{ "pin", "lst", "pin ls" },
		{ "node", "remove", "node rm" },
		{ "PIN", "ls", "pin ls" },
		{ "key", "drain", "" },
		{ "frobnicate", "", "" },
		{ "", "", "" },
		{ "owner", "disable", "owner set" },
		{ "node", "disable", "node pause" },
		{ "pin", "disable", "" },
		{ "restore", "x", "pin restore" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *guess = command_guess(cases[i][0], cases[i][1], mem);

		assert_string_equal(guess ? guess : "", cases[i][2]);
	}
}

static void a_verb_stands_for_its_twin_only_where_it_is_missing(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(command_verb("pin", "show", mem), "get");
	assert_string_equal(command_verb("owner", "get", mem), "show");
	assert_string_equal(command_verb("key", "add", mem), "create");
	assert_string_equal(command_verb("pin", "create", mem), "add");
	assert_string_equal(command_verb("pin", "add", mem), "add");
	assert_string_equal(command_verb("cat", "show", mem), "show");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_guess_knows_synonyms_and_stays_in_its_group),
		cmocka_unit_test(a_verb_stands_for_its_twin_only_where_it_is_missing),
	};

	return cmocka_run_group_tests_name("cli/guess", tests, NULL, NULL);
}
