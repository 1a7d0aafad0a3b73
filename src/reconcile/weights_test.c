#include "reconcile/weights.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

#define PEERS_MAX 6
#define MB        UINT64_C(1000000)

struct nodes {
	struct place_peer at[PEERS_MAX];
	size_t n;
};

/* Empty nodes of these sizes in MB, up to the first 0. */
static struct nodes nodes_of(const unsigned sizes[PEERS_MAX])
{
	struct nodes nodes = { 0 };

	for (; nodes.n < PEERS_MAX && sizes[nodes.n] > 0; nodes.n++)
		nodes.at[nodes.n] = (struct place_peer){ .peer_no = (uint32_t)nodes.n + 1,
							 .capacity_bytes = sizes[nodes.n] * MB,
							 .free_bytes = sizes[nodes.n] * MB };
	return nodes;
}

/* How many of 2,000 single copies go to the first node. */
static unsigned first_gets(struct nodes *nodes, struct place_ask ask)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	unsigned n = 0;

	weights_set(nodes->at, nodes->n, mem);
	ask.replicas = 1;
	for (ask.seed = 0; ask.seed < 2000; ask.seed++)
		n += placement_choose(&ask, nodes->at, nodes->n, mem).peers[0] == 1;
	return n;
}

static void shares_follow_the_capacity(void **state UNUSED)
{
	struct nodes nodes = nodes_of((unsigned[PEERS_MAX]){ 100, 2000 });

	/* 1 of 21 is 95, give or take 4 sigma. */
	assert_in_range(first_gets(&nodes, (struct place_ask){ 0 }), 57, 133);
	assert_in_range(first_gets(&nodes, (struct place_ask){ .rebalance = true }), 57, 133);
	nodes.at[0].capacity_bytes = nodes.at[0].free_bytes = 0; /* it counts as average */
	assert_in_range(first_gets(&nodes, (struct place_ask){ 0 }), 910, 1090);
}

/* So servers of earlier releases agree, and an upgrade gives a rebalance nothing to move. */
static void equal_nodes_rank_by_the_hash_alone(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct nodes nodes = nodes_of((unsigned[PEERS_MAX]){ 7, 7, 7, 7, 7 });
	struct place_ask ask = { .replicas = 5 };

	weights_set(nodes.at, nodes.n, mem);
	for (ask.seed = 0; ask.seed < 1000; ask.seed++) {
		const struct place_result r = placement_choose(&ask, nodes.at, nodes.n, mem);

		for (size_t i = 1; i < r.n; i++)
			assert_true(place_score(ask.seed, r.peers[i - 1]) >
				    place_score(ask.seed, r.peers[i]));
	}
}

static void steps_are_relative_coarse_and_bounded(void **state UNUSED)
{
	static const struct {
		unsigned sizes[PEERS_MAX], used_percent[2], backlog[2];
		uint8_t fill_steps, backlog_steps; /* of the first node */
	} cases[] = {
		{ .sizes = { 100, 100 }, .used_percent = { 93, 90 }, .backlog = { 15, 0 } },
		{ .sizes = { 100, 100 }, .used_percent = { 15, 10 }, .fill_steps = 1 },
		{ .sizes = { 100, 100 }, .used_percent = { 99, 10 }, .fill_steps = 2 },
		{ .sizes = { 100, 100 }, .backlog = { 16, 0 }, .backlog_steps = 1 },
		{ .sizes = { 100, 100 }, .backlog = { 89, 0 }, .backlog_steps = 2 },
		{ .sizes = { 100, 100 }, .backlog = { 9000, 5000 } },
		{ .sizes = { 2000, 100 }, .backlog = { 2000, 100 } },
		/* A full node has no backlog, and is no measure for the others. */
		{ .sizes = { 100, 100 }, .used_percent = { 0, 100 }, .backlog = { 89, 0 } },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct nodes nodes = nodes_of(cases[i].sizes);

		for (size_t k = 0; k < 2; k++) {
			nodes.at[k].free_bytes -=
				nodes.at[k].capacity_bytes / 100 * cases[i].used_percent[k];
			nodes.at[k].backlog = cases[i].backlog[k];
		}
		weights_set(nodes.at, nodes.n, mem);
		assert_int_equal(nodes.at[0].weight.fill_steps, cases[i].fill_steps);
		assert_int_equal(nodes.at[0].weight.backlog_steps, cases[i].backlog_steps);
	}
}

static void a_demotion_applies_only_to_a_free_choice_for_a_new_copy(void **state UNUSED)
{
	struct nodes nodes = nodes_of((unsigned[PEERS_MAX]){ 100, 100 });
	const unsigned even = first_gets(&nodes, (struct place_ask){ 0 });
	const struct place_held both[] = { { .hold = HOLD_PINNED }, { .hold = HOLD_PINNED } };
	const struct place_held first[] = { { .hold = HOLD_COMING }, { .hold = HOLD_NONE } };
	struct slice id = SLICE_LIT("first");

	nodes.at[0].peer_id = id;
	nodes.at[0].backlog = 89;
	nodes.at[0].free_bytes /= 2;
	assert_in_range(first_gets(&nodes, (struct place_ask){ 0 }), 0, 10);
	assert_int_equal(first_gets(&nodes, (struct place_ask){ .rebalance = true }), even);
	assert_int_equal(first_gets(&nodes, (struct place_ask){ .held = both }), even);
	assert_int_equal(first_gets(&nodes, (struct place_ask){ .held = first }), 2000);
	assert_int_equal(first_gets(&nodes, (struct place_ask){ .predecessor_nodes = { &id, 1 } }),
			 2000);
}

/* The percentage points between the fullest and the emptiest node, at half of the total capacity. */
static double spread_at_half(struct nodes nodes, int32_t replicas, uint64_t first_seed)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct place_ask ask = { .seed = first_seed, .replicas = replicas };
	double least = 1, most = 0;
	uint64_t left = 0;

	for (size_t i = 0; i < nodes.n; i++)
		left += nodes.at[i].capacity_bytes / 2;
	for (; left >= (uint64_t)replicas * MB; left -= (uint64_t)replicas * MB, ask.seed++) {
		struct place_result r;

		arena_reset(mem);
		if (ask.seed % 10 == 0) /* the nodes are measured */
			weights_set(nodes.at, nodes.n, mem);
		r = placement_choose(&ask, nodes.at, nodes.n, mem);
		for (size_t i = 0; i < r.n; i++)
			nodes.at[r.peers[i] - 1].free_bytes -= MB;
	}
	for (size_t i = 0; i < nodes.n; i++) {
		const double share =
			(double)nodes.at[i].free_bytes / (double)nodes.at[i].capacity_bytes;

		least = share < least ? share : least;
		most = share > most ? share : most;
	}
	return 100 * (most - least);
}

/* With several copies, the weights alone give a small node more than its share. */
static void unequal_nodes_fill_evenly(void **state UNUSED)
{
	static const struct {
		unsigned sizes[PEERS_MAX];
		int32_t replicas;
	} cases[] = {
		{ { 100, 2000 }, 1 },
		{ { 100, 2000, 2000 }, 2 },
		{ { 500, 500, 500, 1000 }, 2 },
		{ { 200, 400, 800, 1000, 1000, 1000 }, 3 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		for (uint64_t run = 0; run < 20; run++)
			assert_true(spread_at_half(nodes_of(cases[i].sizes), cases[i].replicas,
						   run * 100000) <= 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(shares_follow_the_capacity),
		cmocka_unit_test(equal_nodes_rank_by_the_hash_alone),
		cmocka_unit_test(steps_are_relative_coarse_and_bounded),
		cmocka_unit_test(a_demotion_applies_only_to_a_free_choice_for_a_new_copy),
		cmocka_unit_test(unequal_nodes_fill_evenly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
