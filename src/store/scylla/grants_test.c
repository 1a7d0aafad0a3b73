#include "store/scylla/grants.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void a_refusal_names_its_grant(void **state UNUSED)
{
	static const struct {
		const char *user, *permission, *resource, *grant;
	} cases[] = {
		{ "ada", "CREATE", "all keyspaces", "`GRANT CREATE ON ALL KEYSPACES TO ada`" },
		{ "ada", "CREATE", "keyspace pins", "`GRANT CREATE ON KEYSPACE pins TO ada`" },
		{ "ada", "MODIFY", "table pins.leases_v5",
		  "`GRANT MODIFY ON KEYSPACE pins TO ada`" },
		{ "ada", "SELECT", "table system.config",
		  "`GRANT SELECT ON system.config TO ada`" },
		{ "Pin-1", "DROP", "keyspace pins", "`GRANT DROP ON KEYSPACE pins TO 'Pin-1'`" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct err err, once;

		err_set(&err, ERR_DENIED,
			"unauthorized: User %s has no %s permission on <%s> or any of its parents",
			cases[i].user, cases[i].permission, cases[i].resource);
		assert_false(grants_explain(&err));
		assert_int_equal(err.code, ERR_DENIED);
		assert_non_null(strstr(err.text, cases[i].resource));
		assert_non_null(strstr(err.text, cases[i].grant));
		once = err;
		grants_explain(&err);
		assert_string_equal(err.text, once.text);
	}
}

static void other_errors_stay_as_they_are(void **state UNUSED)
{
	static const char *const texts[] = { "Username and/or password are incorrect",
					     "User ada has no SELECT permission on", "" };

	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		struct err err;

		err_set(&err, ERR_DENIED, "%s", texts[i]);
		grants_explain(&err);
		assert_string_equal(err.text, texts[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refusal_names_its_grant),
		cmocka_unit_test(other_errors_stay_as_they_are),
	};

	return cmocka_run_group_tests_name("store/grants", tests, NULL, NULL);
}
