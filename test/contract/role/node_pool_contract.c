/* Which node is lent.  A worker's report reaches the store and its state reaches the server, in either order. */
#include "contract/role/worker_roles.h"
#include "nodes/nodes_ops.h"
#include "nodes/pool.h"

struct late_nodes {
	struct nodes base;
	struct node_link link;
	unsigned asked, refusals;
	bool collecting;
};

static bool get(struct nodes *nodes, uint32_t peer_no, struct worker_node *out)
{
	*out = (struct worker_node){ .peer_no = peer_no, .state = NODE_UP, .gc = GC_RUNNING };
	return CONTAINER_OF(nodes, struct late_nodes, base)->collecting;
}

static bool at(struct nodes *nodes, unsigned i, struct worker_node *out)
{
	return i == 0 && get(nodes, 1, out);
}

static struct node_link *open_link(struct nodes *nodes, uint32_t peer_no UNUSED,
				   enum node_use use UNUSED, uint64_t upload_bytes UNUSED)
{
	struct late_nodes *late = CONTAINER_OF(nodes, struct late_nodes, base);

	return late->asked++ < late->refusals ? NULL : &late->link;
}

static bool borrows(struct late_nodes *late, int64_t since_report_us)
{
	static const struct nodes_ops ops = { .get = get, .at = at, .link = open_link };
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct slot_limits uploads = { .held = 1, .held_per_owner = 1 };
	struct node_pool *pool = node_pool_new(&late->base, r->store, &r->clock, uploads);
	struct node_loan loan;
	struct err err;

	late->base.ops = &ops;
	r->ahead += since_report_us;
	assert_true(node_pool_borrow(pool, &(struct node_needs){ 0 }, r->mem, &loan, &err));
	node_pool_free(pool);
	assert_true(loan.link || loan.refusal);
	return loan.link != NULL;
}

static void a_node_that_was_just_reported_up_is_waited_for(void **state UNUSED)
{
	assert_true(borrows(&(struct late_nodes){ .refusals = 3 }, 0));
}

static void the_wait_ends(void **state UNUSED)
{
	assert_false(borrows(&(struct late_nodes){ .refusals = 1000 }, 0));
}

static void a_node_without_a_recent_report_is_not_waited_for(void **state UNUSED)
{
	assert_false(borrows(&(struct late_nodes){ .refusals = 1 }, US_PER_MIN));
}

/* Another server has stored the report, by its own clock. */
static void a_wrong_clock_neither_prolongs_the_wait_nor_hides_a_node(void **state UNUSED)
{
	assert_true(borrows(&(struct late_nodes){ .refusals = 3 }, -US_PER_DAY));
	assert_false(borrows(&(struct late_nodes){ .refusals = 1000 }, -US_PER_DAY));
	assert_true(borrows(&(struct late_nodes){ .refusals = 0 }, US_PER_DAY));
}

static void a_node_that_collects_garbage_is_not_waited_for(void **state UNUSED)
{
	assert_false(borrows(&(struct late_nodes){ .refusals = 1, .collecting = true }, 0));
}

static void an_upload_that_surely_fits_goes_to_the_emptier_node(void **state UNUSED)
{
	static const struct nodes_ops ops = { .get = get, .at = at, .link = open_link };
	static const struct {
		struct node_needs needs;
		uint32_t peer_no;
	} cases[] = {
		{ .needs = { .bytes = 1000, .is_exact = true }, .peer_no = 1 },
		{ .needs = { .bytes = 20000, .is_exact = true }, .peer_no = 3 },
		{ .needs = { .bytes = 50000, .is_exact = true }, .peer_no = 2 },
		{ .needs = { .bytes = 1 }, .peer_no = 2 },
	};
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });
	const struct slot_limits uploads = { .held = 1, .held_per_owner = 1 };
	struct late_nodes nodes = { .base.ops = &ops };
	struct node_pool *pool = node_pool_new(&nodes.base, r->store, &r->clock, uploads);

	fake_kubo_knobs(r->fake, 0)->storage_max = 100000;
	fake_kubo_knobs(r->fake, 1)->storage_max = 2000000;
	fake_kubo_knobs(r->fake, 2)->storage_max = 500000;
	fake_kubo_content(r->fake, roles_text(r, 1), 800000, 1);
	fake_kubo_content(r->fake, roles_text(r, 2), 50000, 1);
	for (unsigned n = 0; n < 3; n++)
		fake_kubo_fetch(r->fake, n, NULL, FAKE_KUBO_NEVER);
	for (unsigned n = 1; n < 3; n++) { /* they are 40 % and 10 % full */
		fake_kubo_fetch(r->fake, n, roles_text(r, n), FAKE_KUBO_LOCAL);
		fake_kubo_put_pin(r->fake, n, roles_text(r, n), KUBO_RECURSIVE, "foreign");
	}
	roles_run(r, US_PER_MIN);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct node_loan loan;
		struct err err;

		assert_true(node_pool_borrow(pool, &cases[i].needs, r->mem, &loan, &err));
		assert_int_equal(loan.peer_no, cases[i].peer_no);
	}
	node_pool_free(pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_that_was_just_reported_up_is_waited_for),
		cmocka_unit_test(the_wait_ends),
		cmocka_unit_test(an_upload_that_surely_fits_goes_to_the_emptier_node),
		cmocka_unit_test(a_wrong_clock_neither_prolongs_the_wait_nor_hides_a_node),
		cmocka_unit_test(a_node_without_a_recent_report_is_not_waited_for),
		cmocka_unit_test(a_node_that_collects_garbage_is_not_waited_for),
	};
	return cmocka_run_group_tests_name("role/node_pool", tests, NULL, NULL);
}
