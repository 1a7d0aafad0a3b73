#include "auth/policy.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/clock.h"
#include "model/cid.h"
#include "json/json_test.h"

#define CID_V0  "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
#define CID_V1  "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
#define ATTEMPT "{'rules':[{'id':'r','require':[{'attr':'%s','op':'%s','value':%s}]}]}"

static const struct principal ada = { .subject = "oidc:corp:ada", .method = AUTH_OIDC };

/* `text` is JSON with apostrophes for quotes.  NULL if it is not a valid policy. */
static const struct policy *compile(const char *text, struct arena *mem)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const struct policy *policy;
	struct err err;

	assert_true(json_parse(test_json_text(text, mem), &(struct json_limits){ 0 }, &doc, &err));
	return policy_parse(json_root(doc), mem, &policy, &err) ? policy : NULL;
}

static bool allows(const struct policy *policy, const struct pin_attributes *pin, struct arena *mem)
{
	const struct access_request request = { ACTION_PINS_WRITE, SLICE_LIT("acme"),
						ip_from_v4((const uint8_t[]){ 10, 1, 2, 3 }), pin };

	assert_non_null(policy);
	return !policy_denies(policy, &ada, ROLE_BIT(USER_PINNER), &request, mem);
}

static void each_comparison_holds_as_documented(void **state UNUSED)
{
	static const struct {
		const char *attr, *op, *value;
		bool holds;
	} cases[] = {
		{ "cid", "in", "'" CID_V0 "'", true },
		{ "cid", "not_in", "['" CID_V1 "']", false },
		{ "name", "prefix", "['a/','prod/']", true },
		{ "name", "in", "'prod'", false },
		{ "tags", "in", "['blue','red','green']", true },
		{ "tags", "in", "['red']", false },
		{ "tags", "has", "['red']", true },
		{ "zones", "in", "['eu']", false }, /* no zone means any zone */
		{ "zones", "not_in", "['us']", true },
		{ "ttl", "at_most", "'1d'", true },
		{ "ttl", "at_least", "'25h'", false },
		{ "network", "in", "['10.0.0.0/8']", true },
		{ "network", "not_in", "['10.1.2.3','::/0']", false },
		{ "subject", "prefix", "'oidc:corp:'", true },
		{ "roles", "has", "'admin'", false },
		{ "method", "in", "['key','wallet']", false },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice tags[] = { SLICE_LIT("blue"), SLICE_LIT("red") };
	struct pin_attributes pin = { .name = SLICE_LIT("prod/a"),
				      .tags = { tags, 2 },
				      .ttl_us = US_PER_DAY };
	struct err err;
	struct cid cid;

	assert_true(cid_parse(SLICE_LIT(CID_V1), &cid, NULL, &err));
	pin.cid = cid_slice(&cid);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *text =
			arena_printf(mem, ATTEMPT, cases[i].attr, cases[i].op, cases[i].value);

		if (allows(compile(text, mem), &pin, mem) != cases[i].holds)
			fail_msg("%s", text);
	}
}

static void caps_allow_exactly_what_is_within_all_of_them(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (int i = 0; i < 2000; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		int replicas = (int)rand_below(&rand.base, 5),
		    days = (int)rand_below(&rand.base, 5);
		const struct policy *policy = compile(
			arena_printf(mem, "{'max_replicas':%d,'max_ttl':'%dd','max_priority':0}",
				     replicas, days),
			mem);
		struct pin_attributes pin = { .replicas = (int64_t)rand_below(&rand.base, 5) };

		pin.priority = (int64_t)rand_below(&rand.base, 3) - 1;
		pin.ttl_us =
			i % 8 ? (int64_t)rand_below(&rand.base, 5) * US_PER_DAY : POLICY_UNLIMITED;
		assert_int_equal(allows(policy, &pin, mem),
				 pin.replicas <= replicas && pin.ttl_us <= days * US_PER_DAY &&
					 pin.priority <= 0);
		assert_true(allows(policy, NULL, mem));
	}
}

static void a_policy_that_could_be_misread_is_refused(void **state UNUSED)
{
	static const char *const bad[] = {
		"{'max_replica':1}",
		"{'max_ttl':30}",
		"{'allow_networks':['10.1.2.3/8']}",
		"{'allow_cids':['bafy']}",
		"{'rules':[{'id':'r'}]}",
		"{'rules':[{'id':'r','when':[]}]}",
		"{'rules':[{'id':'r','when':[{'attr':'size','op':'at_most','value':1}]}]}",
		"{'rules':[{'id':'r','when':[{'attr':'name','op':'at_most','value':1}]}]}",
		"{'rules':[{'id':'r','when':[{'attr':'roles','op':'has','value':'root'}]}]}",
		("{'rules':[{'id':'r','actions':['pins:read'],"
		 "'when':[{'attr':'name','op':'in','value':''}]}]}"),
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (compile(bad[i], mem))
			fail_msg("accepted %s", bad[i]);
}

static void the_error_shows_a_limit_of_the_wrong_type(void **state UNUSED)
{
	static const struct {
		const char *policy, *error;
	} cases[] = {
		{ "{'max_replicas':null}", "expected a whole number, not null" },
		{ "{'max_replicas':'2'}", "expected a whole number, not \"2\"" },
		{ "{'max_priority':{}}", "expected a whole number, not an object" },
		{ "{'max_ttl':true}", "such as \"30d\", not true" },
		{ "{'max_ttl':[]}", "such as \"30d\", not an array" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *json = test_json(cases[i].policy, mem);
		const struct policy *policy;
		struct err err;

		assert_false(policy_parse(json, mem, &policy, &err));
		if (!slice_ends_with(slice_str(err.text), cases[i].error))
			fail_msg("%s: %s", cases[i].policy, err.text);
	}
}

static void roles_for_one_owner_allow_nothing_service_wide(void **state UNUSED)
{
	for (unsigned roles = 0; roles < ROLE_BIT(USER_ROLES); roles++)
		for (enum action action = 0; action < ACTION_COUNT; action++)
			if (action_info(action)->service_wide)
				assert_null(grants_allow((struct grants){ .here = roles }, action));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_comparison_holds_as_documented),
		cmocka_unit_test(caps_allow_exactly_what_is_within_all_of_them),
		cmocka_unit_test(a_policy_that_could_be_misread_is_refused),
		cmocka_unit_test(the_error_shows_a_limit_of_the_wrong_type),
		cmocka_unit_test(roles_for_one_owner_allow_nothing_service_wide),
	};

	return cmocka_run_group_tests_name("auth/policy", tests, NULL, NULL);
}
