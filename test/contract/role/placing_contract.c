/* Where new copies go: not to a node that does not answer, to the nodes of a predecessor, and by size and load. */
#include "contract/role/worker_roles.h"

#define PINS 20

static unsigned assigned_to_first(struct roles *r)
{
	unsigned n = 0;

	for (unsigned i = 0; i < PINS; i++)
		n += roles_copy(r, i, PEER).gen > 0;
	return n;
}

static void pin_all(struct roles *r)
{
	for (unsigned i = 0; i < PINS; i++)
		roles_pin(r, "ada", i, NULL);
}

static void nothing_new_goes_to_a_node_that_is_known_to_be_down(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	fake_kubo_restart(r->fake, 0, US_PER_H);
	for (unsigned i = 100; r->worker->nodes[0]->state == NODE_UP; i++) {
		roles_pin(r, "ada", i, NULL); /* so that the planner has the peers cached */
		roles_run(r, US_PER_MS);
	}
	pin_all(r);
	roles_run(r, US_PER_S);
	assert_int_equal(assigned_to_first(r), 0);
}

static void copies_that_have_not_begun_leave_before_the_grace(void **state UNUSED)
{
	for (int store = 0; store < 3; store++) {
		CLEANUP(roles_free)
		struct roles *r = start(&(struct roles_options){
			.nodes = 2, .embedded = store == 1, .remembers = store > 0 });

		fake_kubo_restart(r->fake, 0, US_PER_H);
		pin_all(r);
		roles_run(r, 10 * US_PER_S);
		assert_true(assigned_to_first(r) > 0);
		assert_int_equal(fake_kubo_n_pins(r->fake, 1), PINS);
	}
}

static void fetches_that_have_begun_wait_for_their_node(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .max_fetches = PINS });

	fake_kubo_fetch(r->fake, 0, NULL, 20 * US_PER_S);
	pin_all(r);
	roles_run(r, US_PER_S);
	fake_kubo_restart(r->fake, 0, US_PER_H);
	roles_run(r, 40 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), PINS - assigned_to_first(r));
}

static void nothing_leaves_a_paused_node(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	pin_all(r);
	roles_run(r, US_PER_MS);
	roles_wish(r, PEER, PEER_PAUSED);
	fake_kubo_restart(r->fake, 0, US_PER_H);
	roles_run(r, 10 * US_PER_MIN);
	assert_true(assigned_to_first(r) > 0);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), PINS - assigned_to_first(r));
}

static void each_version_goes_to_the_nodes_of_its_predecessor(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 5 });
	struct pin_ask two = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	struct ulid id = roles_pin(r, "ada", 0, &two);

	roles_run(r, US_PER_S);
	for (unsigned n = 1; n < 10; n++) {
		two.previous_version = id;
		id = n % 2 ? roles_replace(r, "ada", id, n, &two) : roles_pin(r, "ada", n, &two);
		if (n % 3 > 0) /* the next one comes before this one is placed */
			continue;
		roles_run(r, US_PER_S);
		for (uint32_t peer = 1; peer <= 5; peer++)
			assert_int_equal(roles_copy(r, n, peer).desired,
					 roles_copy(r, 0, peer).gen > 0);
	}
	for (uint32_t peer = 1; peer <= 5; peer++)
		if (roles_copy(r, 9, peer).desired)
			roles_wish(r, peer, PEER_PAUSED);
	roles_run(r, 5 * US_PER_S);
	id = roles_replace(r, "ada", id, 10, &two);
	roles_run(r, US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void set_zones(struct roles *r, bool (*is_west)(struct roles *r, uint32_t peer))
{
	for (uint32_t peer = 1; peer <= 3; peer++) {
		const struct peer_row wish = { .peer_no = peer,
					       .wish_version = (uint64_t)r->now + 1000,
					       .zone = slice_str(is_west(r, peer) ? "west"
										  : "east"),
					       .wish = PEER_ACTIVE };
		struct err err;

		assert_true(store_peer_wish(r->store, &wish, &err));
	}
}

static bool had_first_version(struct roles *r, uint32_t peer)
{
	return roles_copy(r, 0, peer).gen > 0;
}

static void the_spread_over_zones_outranks_the_predecessor(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });
	const struct pin_ask two = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	const struct ulid id = roles_pin(r, "ada", 0, &two);
	unsigned west = 0, east = 0;

	roles_run(r, US_PER_S);
	set_zones(r, had_first_version);
	roles_run(r, 5 * US_PER_S);
	roles_replace(r, "ada", id, 1, &two);
	roles_run(r, US_PER_S);
	for (uint32_t peer = 1; peer <= 3; peer++)
		*(had_first_version(r, peer) ? &west : &east) += roles_copy(r, 1, peer).desired;
	assert_int_equal(west, 1);
	assert_int_equal(east, 1);
}

static struct roles *start_with_sizes(const unsigned *megabytes, unsigned nodes)
{
	struct roles *r = roles_new(&(struct roles_options){ .nodes = nodes, .max_fetches = 1 });

	for (unsigned n = 0; n < nodes; n++) {
		fake_kubo_knobs(r->fake, n)->storage_max = (uint64_t)megabytes[n] * 1000000;
		fake_kubo_fetch(r->fake, n, NULL, US_PER_MS);
	}
	roles_run(r, 30 * US_PER_S);
	return r;
}

static void unequal_nodes_are_equally_full_at_half_of_their_capacity(void **state UNUSED)
{
	static const unsigned sizes[] = { 100, 400, 1000, 1000 };
	const struct pin_ask two = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	CLEANUP(roles_free) struct roles *r = start_with_sizes(sizes, ARRAY_LEN(sizes));
	uint64_t least = 100, most = 0;

	for (unsigned i = 0; i < 625; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), 1000000, 1);
		roles_pin(r, "ada", i, &two);
		roles_run(r, US_PER_S);
	}
	for (unsigned n = 0; n < ARRAY_LEN(sizes); n++) {
		const uint64_t percent = fake_kubo_n_pins(r->fake, n) * 100 / sizes[n];

		least = percent < least ? percent : least;
		most = percent > most ? percent : most;
	}
	assert_in_range(least, 40, 50);
	assert_in_range(most, 50, least + 10);
}

static unsigned rebalance(struct roles *r)
{
	const struct replan_options options = roles_replan(r);
	struct rebalance_preview preview;
	struct err err;

	assert_true(reconciler_preview(&options, US_PER_MIN, &preview, &err));
	assert_true(reconciler_order_sweep(r->reconciler, true, true, &err));
	roles_run(r, 10 * US_PER_MIN);
	return (unsigned)preview.moves;
}

static void only_a_rebalance_moves_copies_to_a_larger_node_and_only_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_sizes((unsigned[]){ 200, 200 }, 2);
	unsigned before;

	for (unsigned i = 0; i < 100; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), 1000000, 1);
		roles_pin(r, "ada", i, NULL);
	}
	roles_run(r, US_PER_MIN);
	before = fake_kubo_n_pins(r->fake, 0);
	fake_kubo_knobs(r->fake, 1)->storage_max *= 20;
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), before);
	assert_in_range(rebalance(r), before - 15, before);
	assert_in_range(fake_kubo_n_pins(r->fake, 0), 1, 15);
	assert_int_equal(rebalance(r), 0);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0) + fake_kubo_n_pins(r->fake, 1), 100);
}

static void new_copies_prefer_the_shorter_queue(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_sizes((unsigned[]){ 2000, 2000 }, 2);
	unsigned on_slow = 0;

	fake_kubo_fetch(r->fake, 0, NULL, 1500 * US_PER_MS);
	for (unsigned i = 0; i < 300; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 12 * US_PER_S);
	for (unsigned i = 300; i < 400; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_MIN);
	for (unsigned i = 300; i < 400; i++)
		on_slow += fake_kubo_pin(r->fake, 0, roles_text(r, i)) != NULL;
	assert_in_range(on_slow, 0, 20);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0) + fake_kubo_n_pins(r->fake, 1), 400);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_new_goes_to_a_node_that_is_known_to_be_down),
		cmocka_unit_test(copies_that_have_not_begun_leave_before_the_grace),
		cmocka_unit_test(fetches_that_have_begun_wait_for_their_node),
		cmocka_unit_test(nothing_leaves_a_paused_node),
		cmocka_unit_test(each_version_goes_to_the_nodes_of_its_predecessor),
		cmocka_unit_test(the_spread_over_zones_outranks_the_predecessor),
		cmocka_unit_test(unequal_nodes_are_equally_full_at_half_of_their_capacity),
		cmocka_unit_test(only_a_rebalance_moves_copies_to_a_larger_node_and_only_once),
		cmocka_unit_test(new_copies_prefer_the_shorter_queue),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
