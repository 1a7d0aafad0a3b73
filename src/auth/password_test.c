#include "auth/password.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SALT "000102030405060708090a0b0c0d0e0f"
#define HASH SALT SALT

static void only_the_password_matches_its_text(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice name = SLICE_LIT("a, b"), password = SLICE_LIT("secret");
	struct password_user user;
	struct rand_seeded rand;
	const char *text;

	rand_init_seeded(&rand, 1);
	text = password_user_text(name, password, &rand.base, mem);
	assert_null(strchr(text, ','));
	assert_true(password_user_parse(slice_str(text), &user));
	assert_true(slice_eq_str(user.name, "a%2C%20b"));
	assert_true(password_matches(&user, password));
	assert_false(password_matches(&user, SLICE_LIT("Secret")));
	assert_false(password_matches(&user, SLICE_LIT("")));
	assert_string_not_equal(text, password_user_text(name, password, &rand.base, mem));
}

static void malformed_texts_and_excessive_costs_are_refused(void **state UNUSED)
{
	static const char *const bad[] = {
		"",
		"a:secret",
		":argon2id:8:1:" SALT ":" HASH,
		"a b:argon2id:8:1:" SALT ":" HASH,
		"a:argon2i:8:1:" SALT ":" HASH,
		"a:argon2id:7:1:" SALT ":" HASH,
		"a:argon2id:4294967304:1:" SALT ":" HASH,
		"a:argon2id:8:17:" SALT ":" HASH,
		"a:argon2id:8:1:" SALT ":" SALT,
		"a:argon2id:8:1:" SALT ":" HASH ":",
	};
	struct password_user user;

	assert_true(password_user_parse(SLICE_LIT("a:argon2id:8:1:" SALT ":" HASH), &user));
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (password_user_parse(slice_str(bad[i]), &user))
			fail_msg("accepted: %s", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_password_matches_its_text),
		cmocka_unit_test(malformed_texts_and_excessive_costs_are_refused),
	};
	return cmocka_run_group_tests_name("auth/password", tests, NULL, NULL);
}
