/* What role/worker/ promises of the room that the bus has for what its nodes tell. */
#include "contract/role/worker_roles.h"

static void no_report_is_lost_because_too_many_were_not_taken_yet(void **state UNUSED)
{
	enum { QUEUE = 32, PINS = 3 * QUEUE };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .bus_queue = QUEUE });
	struct bus_counters told;
	struct err err = { 0 };
	int64_t due;

	for (unsigned i = 1; i <= PINS; i++)
		roles_pin(r, "ada", i, NULL);
	for (unsigned i = 0; i < PINS; i++)
		assert_true(planner_step(r->planner, &due, &err));
	work(r, US_PER_S);
	bus_counters(r->bus, &told);
	assert_in_range(told.waiting[BUS_PIN_STATUS], QUEUE / 4, QUEUE);
	roles_run(r, 5 * US_PER_S);
	for (unsigned i = 1; i <= PINS; i++)
		assert_int_equal(roles_copy(r, i, PEER).state, COPY_PINNED);
	bus_counters(r->bus, &told);
	assert_int_equal(told.dropped[BUS_PIN_STATUS], 0);
}

/* The worker fills it by itself: nobody takes what it tells. */
static void each_node_has_its_share_of_the_room_to_tell(void **state UNUSED)
{
	enum { NODES = 4, QUEUE = 32, PINS = 100 };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = NODES, .bus_queue = QUEUE });
	struct err err = { 0 };
	int64_t due;

	for (unsigned i = 0; i < NODES; i++)
		fake_kubo_fetch(r->fake, i, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 1; i <= PINS; i++)
		roles_pin(r, "ada", i, NULL);
	for (unsigned i = 0; i < PINS; i++)
		assert_true(planner_step(r->planner, &due, &err));
	work(r, 100 * US_PER_MS);
	for (unsigned i = 0; i < NODES; i++)
		assert_int_equal(r->worker->nodes[i]->n_calls, QUEUE / NODES / 2);
}

static void fetches_that_hang_take_no_room_from_others(void **state UNUSED)
{
	enum { NODES = 4, QUEUE = 16, HANGING = 60 };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = NODES, .bus_queue = QUEUE });

	for (unsigned i = 0; i < HANGING; i++) {
		for (unsigned k = 0; k < NODES; k++)
			fake_kubo_fetch(r->fake, k, roles_text(r, 100 + i), FAKE_KUBO_NEVER);
		roles_pin(r, "ada", 100 + i, NULL);
	}
	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "bob", 1, NULL);
	roles_run(r, 10 * US_PER_S); /* they hang for 30 */
	for (unsigned k = 1; k <= NODES; k++)
		if (roles_copy(r, 1, k).state == COPY_PINNED)
			return;
	fail_msg("it waits for what gets nothing");
}

enum { SMALL_QUEUE = 16 };

/* CIDs 100, 101, ...: each gets a block every 100 ms for long. */
static void fill_the_share(struct roles *r, unsigned nodes)
{
	unsigned running = 0;

	for (unsigned i = 100; i < 100 + 2 * SMALL_QUEUE; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), 1000000, 100000);
		for (unsigned k = 0; k < nodes; k++)
			fake_kubo_fetch(r->fake, k, roles_text(r, i), 10000 * US_PER_S);
		roles_pin(r, "ada", i, NULL);
	}
	roles_run(r, 10 * US_PER_S);
	for (unsigned k = 0; k < nodes; k++)
		running += r->worker->nodes[k]->n_fetching;
	assert_in_range(running, SMALL_QUEUE - 2 * nodes, SMALL_QUEUE);
}

static void removals_do_not_wait_for_fetches_that_use_the_share_up(void **state UNUSED)
{
	for (unsigned nodes = 1; nodes <= 3; nodes += 2) {
		CLEANUP(roles_free)
		struct roles *r = start(&(struct roles_options){
			.nodes = nodes, .max_fetches = 30, .bus_queue = SMALL_QUEUE });
		const struct node *node = r->worker->nodes[0];
		struct ulid ids[10];

		for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
			ids[i] = roles_pin(r, "ada", i,
					   &(struct pin_ask){ .given = ASK_REPLICAS,
							      .rf_min = -1,
							      .rf_max = -1 });
		roles_run(r, 10 * US_PER_S);
		assert_int_equal(fake_kubo_n_pins(r->fake, 0), ARRAY_LEN(ids));
		fill_the_share(r, nodes);
		for (unsigned k = 0; k < nodes; k++)
			fake_kubo_knobs(r->fake, k)->latency_us = 100 * US_PER_MS;
		for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
			roles_unpin(r, "ada", ids[i]);
		for (int64_t end = r->now + 30 * US_PER_S; r->now < end;) {
			roles_run(r, 20 * US_PER_MS);
			assert_in_range(node->n_calls - node->n_fetching - node->n_patient, 0, 1);
		}
		assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
		assert_in_range(node->n_fetching, SMALL_QUEUE / nodes - 1, SMALL_QUEUE / nodes);
	}
}

static void nor_do_they_take_the_room_of_what_the_fetches_will_tell(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(
		&(struct roles_options){ .nodes = 1, .max_fetches = 30, .bus_queue = SMALL_QUEUE });
	struct bus_counters told;
	struct err err = { 0 };
	struct ulid ids[10];
	int64_t due;

	for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
		ids[i] = roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	fill_the_share(r, 1);
	for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
		roles_unpin(r, "ada", ids[i]);
	for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
		assert_true(planner_step(r->planner, &due, &err));
	work(r, 10 * US_PER_S); /* nobody takes what is told */
	bus_counters(r->bus, &told);
	assert_in_range(told.waiting[BUS_PIN_STATUS], 1, SMALL_QUEUE);
	for (unsigned i = 100; i < 100 + 2 * SMALL_QUEUE; i++)
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), FAKE_KUBO_LOCAL);
	work(r, 10 * US_PER_S);
	bus_counters(r->bus, &told);
	assert_int_equal(told.dropped[BUS_PIN_STATUS], 0);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 2 * SMALL_QUEUE);
}

static void a_full_bus_is_not_looked_at_by_who_has_nothing_to_tell(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .bus_queue = 16 });
	struct bus_msg msg = { .topic = BUS_PIN_STATUS,
			       .peer_no = PEER,
			       .sender_id = roles_peer_id(r, PEER),
			       .copy = { .peer_no = PEER, .state_gen = 1, .stamp = 2 } };
	const struct node *node = r->worker->nodes[0];
	struct bus_msg order = { .topic = BUS_PIN_ASSIGN, .peer_no = PEER, .cid = roles_cid(r, 2) };
	struct err err = { 0 };
	int64_t due;

	for (unsigned i = 100; bus_room(r->bus, BUS_PIN_STATUS, 0) > 0; i++) {
		msg.cid = roles_cid(r, i);
		assert_true(bus_publish(r->bus, &msg, 1, &err));
	}
	assert_true(worker_step(r->worker, r->now, &due, &err));
	assert_true(node_begin_due(node) == INT64_MAX);
	order.copy = (struct copy){ .peer_no = PEER, .desired = true, .gen = 1 };
	assert_true(bus_publish(r->bus, &order, 1, &err));
	assert_true(worker_step(r->worker, r->now, &due, &err));
	assert_int_equal(node->n_calls, 0);
	assert_true(node_begin_due(node) == r->now + ROOM_WAIT_US);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_report_is_lost_because_too_many_were_not_taken_yet),
		cmocka_unit_test(each_node_has_its_share_of_the_room_to_tell),
		cmocka_unit_test(fetches_that_hang_take_no_room_from_others),
		cmocka_unit_test(removals_do_not_wait_for_fetches_that_use_the_share_up),
		cmocka_unit_test(nor_do_they_take_the_room_of_what_the_fetches_will_tell),
		cmocka_unit_test(a_full_bus_is_not_looked_at_by_who_has_nothing_to_tell),
	};
	return cmocka_run_group_tests_name("role/worker_room", tests, NULL, NULL);
}
