#include "service/pins/gateway_gaps.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/pin_settings.h"
#include "service/node_checks.h"
#include "service/store_test.h"

static bool start(struct gateway_gaps *gaps, bool has_gateway, int64_t now_us)
{
	return gateway_gaps_see_start(
		gaps, (struct gateway_start){ .listens = has_gateway, .now_us = now_us },
		EARLIER_UNKNOWN);
}

static bool withholds(const struct gateway_gaps *gaps, int64_t created_at)
{
	return gateway_gaps_withhold(gaps, created_at, (struct pair_list){ 0 });
}

static void an_upgraded_store_with_a_gateway_serves_what_it_served(void **state UNUSED)
{
	struct gateway_gaps gaps = { 0 };

	assert_true(start(&gaps, true, 100));
	assert_false(start(&gaps, true, 200));
	assert_false(withholds(&gaps, 50));
}

/* The first start on a store in which the earlier release has checked a node. */
static bool withholds_after_upgrade(struct node_result checked, struct gateway_start start)
{
	struct node_findings findings = { .checked_at = 1, .results[NODE_CHECK_GATEWAY] = checked };
	struct test_store s;
	struct documents docs;
	struct gateway_gaps gaps;
	struct err err;

	test_store_open(&s, NULL);
	docs = (struct documents){ .store = s.store, .clock = &s.clock };
	assert_true(store_peer_no(s.store, SLICE_LIT("12D3KooWpeer"), &findings.peer, &err));
	assert_true(node_findings_save(&docs, &findings, &err));
	start.now_us = 100;
	assert_true(gateway_gaps_record_start(&docs, start, &gaps, &err));
	assert_true(gateway_gaps_read(s.store, &gaps, &err));
	test_store_close(&s);
	return withholds(&gaps, 50);
}

static void the_checks_of_an_earlier_release_show_whether_it_had_a_gateway(void **state UNUSED)
{
	const struct node_result on = { .verdict = VERDICT_OK },
				 off = { .detail = "Pinfold's gateway is off." };

	assert_true(withholds_after_upgrade(off, (struct gateway_start){ .listens = true }));
	assert_false(
		withholds_after_upgrade(off, (struct gateway_start){ .has_public_url = true }));
	assert_false(withholds_after_upgrade(on, (struct gateway_start){ .listens = true }));
	assert_false(withholds_after_upgrade(on, (struct gateway_start){ .has_peers = true }));
}

static void only_the_pins_of_a_gap_are_withheld(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct gateway_gaps gaps = { 0 };

	assert_true(start(&gaps, false, 100));
	assert_false(start(&gaps, false, 150));
	assert_true(start(&gaps, true, 200));
	assert_true(start(&gaps, false, 300));
	assert_true(withholds(&gaps, 1000));
	assert_true(start(&gaps, true, 400));
	for (int64_t at = 0; at < 500; at += 50)
		assert_int_equal(withholds(&gaps, at), at < 200 || (at >= 300 && at < 400));
	assert_false(gateway_gaps_withhold(
		&gaps, 50, pin_meta_with_gateway((struct pair_list){ 0 }, &SLICE_LIT("on"), mem)));
}

static void one_server_of_several_starts_no_later_gap(void **state UNUSED)
{
	const struct gateway_start without = { .has_peers = true, .now_us = 300 };
	struct gateway_gaps gaps = { 0 };

	assert_true(gateway_gaps_see_start(&gaps, without, EARLIER_UNKNOWN));
	assert_true(start(&gaps, true, 200));
	assert_false(gateway_gaps_see_start(&gaps, without, EARLIER_UNKNOWN));
}

static void no_gap_is_forgotten_when_there_are_too_many(void **state UNUSED)
{
	const int64_t starts = 4 * GATEWAY_GAPS_MAX;
	struct gateway_gaps gaps = { 0 };

	for (int64_t i = 0; i < starts; i++)
		assert_true(start(&gaps, i % 2 == 1, i));
	for (int64_t i = 0; i < starts; i += 2)
		assert_true(withholds(&gaps, i));
	assert_false(withholds(&gaps, starts));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_upgraded_store_with_a_gateway_serves_what_it_served),
		cmocka_unit_test(the_checks_of_an_earlier_release_show_whether_it_had_a_gateway),
		cmocka_unit_test(only_the_pins_of_a_gap_are_withheld),
		cmocka_unit_test(one_server_of_several_starts_no_later_gap),
		cmocka_unit_test(no_gap_is_forgotten_when_there_are_too_many),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
