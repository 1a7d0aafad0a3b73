/* What role/worker/ promises of nodes: which ones it drives, and that they know each other. */
#include "contract/role/worker_roles.h"

#define FAKE_ID "QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezf" /* as in fake_kubo_peer_id() */

/* ---- versions ------------------------------------------------------------------------- */

/* Else our pins would pass for the user's own there, and none would ever be removed. */
static void a_kubo_that_does_not_tell_whose_a_pin_is_is_not_used(void **state UNUSED)
{
	static const struct {
		const char *agent;
		bool used;
	} cases[] = {
		{ "kubo/0.37.0/", false },
		{ "kubo/0.38.0-rc1/abc", true },
		{ "go-ipfs/0.12.2/", false },
		{ "kubo/0.42.0/", true },
		{ "kubo/0.9.1/docker", false },
		{ "kubo/1.0.0/", true },
		{ "kubo", true },
		{ "another/0.1.0", true },
	};
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct worker_node node;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		fake_kubo_knobs(r->fake, 0)->agent = cases[i].agent;
		roles_run(r, 10 * US_PER_S);
		assert_true(worker_node_at(r->worker, 0, &node));
		if (node.state != (cases[i].used ? NODE_UP : NODE_DOWN))
			fail_msg("%s: state %d", cases[i].agent, (int)node.state);
	}
}

static void it_is_down_with_the_remedy_as_its_reason(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct worker_node node;

	fake_kubo_knobs(r->fake, 0)->agent = "kubo/0.37.0/";
	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_true(worker_node_at(r->worker, 0, &node));
	assert_non_null(strstr(node.down_reason, "0.37"));
	assert_non_null(strstr(node.down_reason, "Upgrade it to 0.38"));
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 0);
}

/* ---- neighbours ------------------------------------------------------------------------- */

/* Loopback leads to a node's own machine, and Kubo names it before others. */
static void nodes_connect_by_addresses_that_lead_to_other_machines(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 2 });
	const struct fake_kubo_seen *first = fake_kubo_seen(r->fake, 0);
	const struct fake_kubo_seen *second = fake_kubo_seen(r->fake, 1);

	fake_kubo_knobs(r->fake, 0)->host = "/ip4/192.168.1.10";
	fake_kubo_knobs(r->fake, 1)->host = "/ip4/192.168.1.11";
	roles_run(r, 30 * US_PER_S);
	assert_string_equal(first->last_addr, "/ip4/192.168.1.11/tcp/4002/p2p/" FAKE_ID "112");
	assert_string_equal(second->last_addr, "/ip4/192.168.1.10/tcp/4001/p2p/" FAKE_ID "111");
	fake_kubo_knobs(r->fake, 1)->host = NULL; /* it has no other */
	roles_run(r, 30 * US_PER_S);
	assert_string_equal(first->last_addr, "/ip4/127.0.0.1/tcp/4002/p2p/" FAKE_ID "112");
}

static void nodes_that_lost_each_other_connect_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	for (unsigned i = 0; i < 2; i++) {
		uint64_t before = fake_kubo_seen(r->fake, i)->calls[KUBO_SWARM_CONNECT];

		roles_run(r, US_PER_MIN);
		assert_in_range(fake_kubo_seen(r->fake, i)->calls[KUBO_SWARM_CONNECT], before + 1,
				before + 60);
	}
}

static void of_many_neighbours_each_has_its_turn(void **state UNUSED)
{
	enum { NODES = 100 };
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = NODES });
	struct slice_list list;
	struct err err;
	uint32_t after = 0;
	size_t told = 0;

	do {
		assert_true(cluster_neighbours(r->cluster, PEER, &after, r->mem, &list, &err));
		assert_in_range(list.n, 1, 4);
		told += list.n;
	} while (after != 0);
	assert_int_equal(told, NODES - 1);
}

static void of_a_neighbour_each_host_is_told_and_then_other_transports(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct slice addrs[] = {
		SLICE_LIT("/ip4/127.0.0.1/tcp/4001/p2p/x"),
		SLICE_LIT("/ip4/192.0.2.1/tcp/4001/p2p/x"),
		SLICE_LIT("/ip4/192.0.2.1/udp/4001/quic-v1/p2p/x"),
		SLICE_LIT("/ip4/192.0.2.1/udp/4001/quic-v1/webtransport/p2p/x"),
		SLICE_LIT("/ip4/192.0.2.2/udp/4001/quic-v1/p2p/x"),
	};
	struct peer_report report = { .addresses = { addrs, ARRAY_LEN(addrs) },
				      .last_seen = r->now };
	const size_t told[] = { 1, 4, 2 };
	struct slice_list list;
	struct peer_reply reply;
	struct err err;
	uint32_t after = PEER;

	assert_true(cluster_join(r->cluster, SLICE_LIT("x"), &report.peer_no, &err));
	assert_true(cluster_report(r->cluster, &report, &reply, &err));
	assert_true(cluster_neighbours(r->cluster, PEER, &after, r->mem, &list, &err));
	assert_int_equal(list.n, ARRAY_LEN(told));
	for (size_t i = 0; i < list.n; i++)
		assert_true(slice_eq(list.at[i], addrs[told[i]]));
}

static size_t n_neighbours(struct roles *r)
{
	struct slice_list list;
	struct err err;
	uint32_t after = 0;

	assert_true(cluster_neighbours(r->cluster, PEER, &after, r->mem, &list, &err));
	return list.n;
}

/* Each address that nobody answers at takes a dial that the origins of a fetch need. */
static void a_peer_that_was_removed_or_is_silent_for_long_is_no_neighbour(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct slice addr = SLICE_LIT("/ip4/192.0.2.1/tcp/4001/p2p/x");
	struct peer_report report = { .addresses = { &addr, 1 }, .last_seen = r->now };
	struct peer_reply reply;
	struct err err;

	assert_true(cluster_join(r->cluster, SLICE_LIT("x"), &report.peer_no, &err));
	assert_true(cluster_report(r->cluster, &report, &reply, &err));
	assert_int_equal(n_neighbours(r), 1);
	roles_wish(r, report.peer_no, PEER_FORGOTTEN);
	assert_int_equal(n_neighbours(r), 0);
	roles_wish(r, report.peer_no, PEER_ACTIVE);
	assert_int_equal(n_neighbours(r), 1);
	roles_run(r, US_PER_DAY);
	assert_int_equal(n_neighbours(r), 0);
}

/* ---- nodes that are dropped ----------------------------------------------------------------- */

static void a_dropped_node_leaves_its_share_to_the_others(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	const struct worker *w = r->worker;
	struct worker_node node;

	fake_kubo_fetch(r->fake, 1, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 5; i++)
		roles_pin(r, "ada", i, &(struct pin_ask){ .rf_min = -1, .rf_max = -1 });
	while (w->nodes[1]->failed == 0)
		roles_run(r, US_PER_S);
	for (unsigned i = 5; i < 10; i++)
		roles_pin(r, "ada", i, &(struct pin_ask){ .rf_min = -1, .rf_max = -1 });
	while (w->nodes[1]->owed == 0)
		roles_run(r, 10 * US_PER_MS);
	worker_drop_node(r->worker, SLICE_LIT("fake:1"));
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(w->owed, w->nodes[0]->owed);
	assert_int_equal(w->n_driven, 1);
	assert_true(worker_node_at(r->worker, 1, &node));
	assert_int_equal(node.state, NODE_GONE);
	assert_true(node.failed > 0); /* a counter never goes down */
}

enum { TIMES = 2000 };

static void *add_and_drop(void *worker)
{
	const struct worker_node_options node = { .kubo.url = "fake:1" };

	for (unsigned i = 0; i < TIMES; i++) {
		worker_add_node(worker, &node);
		worker_drop_node(worker, SLICE_LIT("fake:1"));
	}
	return NULL;
}

static void a_node_that_is_dropped_while_it_is_taken_over_is_dropped(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct worker_node node;
	struct err err = { 0 };
	pthread_t thread;
	int64_t due;

	assert_int_equal(pthread_create(&thread, NULL, add_and_drop, r->worker), 0);
	while (pthread_tryjoin_np(thread, NULL) != 0)
		assert_true(worker_step(r->worker, r->now, &due, &err));
	assert_true(worker_step(r->worker, r->now, &due, &err));
	for (unsigned i = 1; worker_node_at(r->worker, i, &node); i++)
		assert_int_equal(node.state, NODE_GONE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_kubo_that_does_not_tell_whose_a_pin_is_is_not_used),
		cmocka_unit_test(it_is_down_with_the_remedy_as_its_reason),
		cmocka_unit_test(nodes_connect_by_addresses_that_lead_to_other_machines),
		cmocka_unit_test(nodes_that_lost_each_other_connect_again),
		cmocka_unit_test(of_many_neighbours_each_has_its_turn),
		cmocka_unit_test(of_a_neighbour_each_host_is_told_and_then_other_transports),
		cmocka_unit_test(a_peer_that_was_removed_or_is_silent_for_long_is_no_neighbour),
		cmocka_unit_test(a_dropped_node_leaves_its_share_to_the_others),
		cmocka_unit_test(a_node_that_is_dropped_while_it_is_taken_over_is_dropped),
	};
	return cmocka_run_group_tests_name("role/worker_nodes", tests, NULL, NULL);
}
