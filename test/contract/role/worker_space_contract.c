/* Nodes in trouble: a full disk, fetches that are cut, and what they leave. */
#include "contract/role/worker_roles.h"

static uint64_t leftover_of(struct roles *r, const char *owner)
{
	struct leftovers *l = leftovers_new(&(struct documents){ r->store, &r->clock });
	struct err err;
	uint64_t sum;

	assert_true(leftovers_sum(l, slice_str(owner), 0, &sum, &err));
	leftovers_free(l);
	return sum;
}

static void a_full_node_loses_its_open_copies_and_gets_new_ones_later(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	uint64_t adds;

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_S);
	fake_kubo_knobs(r->fake, 0)->disk_full = true;
	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), 20);
	adds = fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD];
	for (unsigned i = 20; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), 40);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], adds);

	fake_kubo_knobs(r->fake, 0)->disk_full = false;
	roles_run(r, 20 * US_PER_S);
	for (unsigned i = 40; i < 60; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	assert_in_range(fake_kubo_n_pins(r->fake, 0), 1, 20);
}

static void pins_made_while_all_nodes_are_suspect_are_planned_when_they_return(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct ulid id;

	r->replan_policy.reconcile.recheck_us = 5 * US_PER_MIN;
	for (unsigned node = 0; node < 2; node++)
		fake_kubo_restart(r->fake, node, 35 * US_PER_S);
	roles_run(r, 25 * US_PER_S);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_QUEUED);
	roles_run(r, 25 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void a_node_that_dies_while_the_clock_is_ahead_is_replaced(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	unsigned holder;

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	holder = fake_kubo_n_pins(r->fake, 1);
	r->ahead = US_PER_DAY;
	roles_run(r, 10 * US_PER_S);
	fake_kubo_restart(r->fake, holder, 100 * US_PER_DAY);
	r->ahead = 0;
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1 - holder), 1);
}

static void a_fetch_that_is_cut_at_the_same_point_backs_off(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	fake_kubo_content(r->fake, roles_text(r, 1), 100000, 100);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), 100 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	for (unsigned i = 0; i < 200; i++) {
		roles_run(r, 3 * US_PER_S);
		fake_kubo_restart(r->fake, 0, 0);
	}
	assert_in_range(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 3, 60);
}

static void a_failed_fetch_counts_until_it_succeeds_or_is_collected(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid given_up;

	for (unsigned i = 1; i <= 2; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), 100000, 100);
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), 100 * US_PER_S);
	}
	roles_pin(r, "ada", 1, NULL);
	given_up = roles_pin(r, "bob", 2, NULL);
	roles_run(r, 50 * US_PER_S);
	fake_kubo_restart(r->fake, 0, 0);
	roles_unpin(r, "bob", given_up);
	roles_run(r, 20 * US_PER_S);
	assert_in_range(leftover_of(r, "ada"), 40000, 50000);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(leftover_of(r, "ada"), 0);
	assert_in_range(leftover_of(r, "bob"), 40000, 50000);
	(void)worker_order_gc(r->worker, PEER, false);
	roles_run(r, US_PER_MIN);
	assert_int_equal(leftover_of(r, "bob"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_node_loses_its_open_copies_and_gets_new_ones_later),
		cmocka_unit_test(
			pins_made_while_all_nodes_are_suspect_are_planned_when_they_return),
		cmocka_unit_test(a_node_that_dies_while_the_clock_is_ahead_is_replaced),
		cmocka_unit_test(a_fetch_that_is_cut_at_the_same_point_backs_off),
		cmocka_unit_test(a_failed_fetch_counts_until_it_succeeds_or_is_collected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
