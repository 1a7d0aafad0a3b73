#include "content/holders.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "nodes/nodes_ops.h"

#define DOWN_PEER 3

static unsigned holders_of(enum pin_mode mode, struct slice_list zones)
{
	const struct copy pinned = {
		.gen = 2, .desired = true, .state_gen = 2, .state = COPY_PINNED
	};
	const struct peer_zone zone = { 1, SLICE_LIT("a") };
	const struct fact fact = { .mode = (uint8_t)mode, .zones = zones };
	const struct request request = { REQUEST_LIVE, &fact, &fact };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holders holders = { 0 };
	struct copy copies[6];
	unsigned bits = 0;

	for (uint32_t i = 0; i < ARRAY_LEN(copies); i++) {
		copies[i] = pinned;
		copies[i].peer_no = i + 1;
		copies[i].mode = PIN_RECURSIVE;
	}
	copies[1].mode = PIN_DIRECT;
	copies[2].state = COPY_PINNING;
	copies[3].check = CHECK_DAMAGED;
	copies[4].gen = copies[5].gen = 3;
	copies[4].reason = REASON_LOST;
	copies[5].reason = REASON_CHANGED;
	for (int twice = 0; twice < 2; twice++)
		holders_add(&holders, &request,
			    &(struct cid_view){ .copies = copies, .n_copies = ARRAY_LEN(copies) },
			    (struct peer_zones){ &zone, 1 }, mem);
	for (size_t i = 0; i < holders.n; i++)
		if (holders.at[i].kind == HOLDER_WHOLE)
			bits += 1U << holders.at[i].peer_no;
	return bits;
}

static void a_stray_serves_once_it_is_measured(void **state UNUSED)
{
	const struct fact fact = { .mode = PIN_RECURSIVE };
	const struct request request = { .life = REQUEST_LIVE, .create = &fact, .revision = &fact };
	struct copy stray = { .peer_no = 1,
			      .state = COPY_PINNED,
			      .state_gen = 5,
			      .stamp = 5,
			      .found = FOUND_RECURSIVE };
	const struct cid_view view = { .copies = &stray, .n_copies = 1 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holders holders = { 0 };

	holders_add(&holders, &request, &view, (struct peer_zones){ 0 }, mem);
	assert_int_equal(holders.n, 0);
	stray.size = 7;
	holders_add(&holders, &request, &view, (struct peer_zones){ 0 }, mem);
	assert_int_equal(holders.n, 1);
}

static void only_whole_copies_of_the_request_serve(void **state UNUSED)
{
	struct slice zone = SLICE_LIT("a");

	assert_int_equal(holders_of(PIN_RECURSIVE, (struct slice_list){ 0 }), 1 << 1 | 1 << 6);
	assert_int_equal(holders_of(PIN_DIRECT, (struct slice_list){ 0 }),
			 1 << 1 | 1 << 2 | 1 << 6);
	assert_int_equal(holders_of(PIN_RECURSIVE, (struct slice_list){ &zone, 1 }), 1 << 1);
}

static void any_copy_serves_a_request_without_one_in_its_zones(void **state UNUSED)
{
	struct slice nowhere = SLICE_LIT("nowhere");

	assert_int_equal(holders_of(PIN_RECURSIVE, (struct slice_list){ .at = &nowhere, .n = 1 }),
			 1 << 1 | 1 << 6);
}

static bool get(struct nodes *nodes UNUSED, uint32_t peer_no, struct worker_node *out)
{
	*out = (struct worker_node){ peer_no == DOWN_PEER ? NODE_DOWN : NODE_UP };
	return true;
}

static void free_link(struct node_link *link UNUSED)
{
}

static struct node_link *open_link(struct nodes *nodes UNUSED, uint32_t peer_no UNUSED,
				   enum node_use use UNUSED, uint64_t upload_bytes UNUSED)
{
	static const struct node_link_ops ops = { free_link };
	static struct node_link link = { &ops };

	return &link;
}

/* The peers as decimal digits, in the order in which they are tried. */
static unsigned order_of(struct node_loads *loads)
{
	struct holder all[] = { { .peer_no = DOWN_PEER }, { .peer_no = 2 }, { .peer_no = 1 } };
	struct failover f = { .loads = loads, .left = { .at = all, .n = ARRAY_LEN(all) } };
	unsigned order = 0;

	while (failover_next(&f))
		order = 10 * order + f.peer_no;
	return order;
}

static void the_least_busy_working_holder_comes_first(void **state UNUSED)
{
	static const struct nodes_ops ops = { .get = get, .link = open_link };
	CLEANUP(metrics_free) struct metrics *metrics = metrics_new();
	struct nodes nodes = { &ops };
	struct failover busy, failing;
	struct node_loads *loads;
	struct clock clock;

	clock_init_system(&clock);
	loads = node_loads_new(&nodes, &clock, metrics);
	busy = (struct failover){ loads, VIA_GATEWAY, { &(struct holder){ .peer_no = 1 }, 1 } };
	failing = (struct failover){ loads, VIA_GATEWAY, { &(struct holder){ .peer_no = 2 }, 1 } };
	assert_true(failover_next(&busy));
	for (int i = 0; i < 3; i++)
		assert_int_equal(order_of(loads), 213);
	assert_true(failover_next(&failing));
	failover_blame(&failing, &(struct err){ ERR_UNAVAILABLE, .text = "refused" });
	assert_false(failover_next(&failing));
	assert_int_equal(order_of(loads), 123);
	assert_int_equal(metrics_value(metrics, METRIC_CONTENT_FAILURES, VIA_GATEWAY, 0), 1);
	failover_release(&busy);
	node_loads_free(loads);
}

static void incomplete_copies_come_last_and_are_asked_for_each_block(void **state UNUSED)
{
	static const struct nodes_ops ops = { .get = get, .link = open_link };
	struct holder all[] = { { .peer_no = 5, .kind = HOLDER_UNFINISHED, .is_behind = true },
				{ .peer_no = 1, .kind = HOLDER_UNFINISHED },
				{ .peer_no = 2, .kind = HOLDER_DAMAGED },
				{ .peer_no = DOWN_PEER, .kind = HOLDER_UNFINISHED },
				{ .peer_no = 4, .kind = HOLDER_WHOLE } };
	struct failover f = { .via = VIA_DOWNLOAD, .left = { .at = all, .n = ARRAY_LEN(all) } };
	CLEANUP(metrics_free) struct metrics *metrics = metrics_new();
	struct nodes nodes = { .ops = &ops };
	struct clock clock;
	unsigned order = 0;
	struct err err;

	clock_init_system(&clock);
	f.loads = node_loads_new(&nodes, &clock, metrics);
	for (int block = 0; block < 2; block++) {
		failover_rewind(&f);
		while (failover_next(&f)) {
			order = 10 * order + f.peer_no;
			err_set(&err, f.peer_no == DOWN_PEER ? ERR_UNAVAILABLE : ERR_CORRUPT, "no");
			failover_blame(&f, &err);
		}
		failover_give_up(&f, &err);
		assert_int_equal(err.code, ERR_CORRUPT);
	}
	assert_int_equal(order, 421534215);
	assert_int_equal(metrics_value(metrics, METRIC_CONTENT_FAILURES, VIA_DOWNLOAD, 0), 3);
	node_loads_free(f.loads);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stray_serves_once_it_is_measured),
		cmocka_unit_test(only_whole_copies_of_the_request_serve),
		cmocka_unit_test(any_copy_serves_a_request_without_one_in_its_zones),
		cmocka_unit_test(incomplete_copies_come_last_and_are_asked_for_each_block),
		cmocka_unit_test(the_least_busy_working_holder_comes_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
