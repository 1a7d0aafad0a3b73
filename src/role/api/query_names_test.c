#include "role/api/query_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_query_is_checked_against_its_route(void **state UNUSED)
{
	static const struct {
		enum http_method method;
		const char *pattern, *query, *refusal;
	} cases[] = {
		{ METHOD_GET, "/v1/pins", "", NULL },
		{ METHOD_GET, "/v1/pins", "tag=x&&t%61g=y&limit", NULL },
		{ METHOD_GET, "/v1/pins", "tags=x",
		  "unknown parameter \"tags\"; did you mean \"tag\"?" },
		{ METHOD_GET, "/v1/pins", "limit=1&Name=x",
		  "unknown parameter \"Name\"; did you mean \"name\"?" },
		{ METHOD_GET, "/v1/pins", "expires-before=2030-01-01",
		  "unknown parameter \"expires-before\"; did you mean \"expires_before\"?" },
		{ METHOD_POST, "/v1/pins", "ttl=1d",
		  "unknown parameter \"ttl\"; this route takes none" },
		{ METHOD_GET, "/v1/events", "status=failed",
		  "unknown parameter \"status\"; this route takes after, recent" },
		{ METHOD_POST, "/v1/add", "meta-colour=red", NULL },
		{ METHOD_POST, "/v1/add", "metas-KEY=red",
		  "unknown parameter \"metas-KEY\"; did you mean \"meta-KEY\"?" },
		{ METHOD_GET, "/v1/downloads/{token}", "utm_source=mail", NULL },
		{ METHOD_GET, "/pins", "tags=x", NULL },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct err err = { 0 };
		const bool ok = query_names_check(cases[i].method, cases[i].pattern,
						  slice_str(cases[i].query), mem, &err);

		assert_string_equal(ok ? "" : err.text, cases[i].refusal ? cases[i].refusal : "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_query_is_checked_against_its_route),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
