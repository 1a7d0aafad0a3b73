#include "role/reconciler/shared_orders.h"

#include "service/store_test.h"

#define LOW ((uint64_t)UINT32_MAX)

static struct shared_orders take_over(struct test_store *t, uint64_t shards)
{
	struct shared_orders o = { t->store };
	const struct slice *at;
	struct err err;

	assert_true(shared_orders_resume(&o, shards, &at, t->mem, &err));
	return o;
}

/* Whether the sweep that begins is a rebalance. */
static bool begin(struct shared_orders *o)
{
	struct sweep_kind kind = { 0 };
	struct err err;
	bool ordered;

	assert_true(shared_orders_begin(o, &kind, &ordered, &err));
	return ordered && kind.rebalance;
}

static bool is_waiting(struct shared_orders *o)
{
	struct err err;

	assert_true(shared_orders_poll(o, &err));
	return o->waiting;
}

static void an_order_survives_the_server_that_began_it(void **state)
{
	struct test_store *t = *state;
	struct shared_orders a = take_over(t, LOW), b = take_over(t, ~LOW);
	struct err err;

	assert_true(shared_orders_give(t->store, true, false, &err));
	assert_true(is_waiting(&a) && is_waiting(&b));
	assert_true(begin(&a) && begin(&b));
	assert_true(shared_orders_end(&a, &err));
	assert_false(is_waiting(&a));
	a = take_over(t, SHARDS_ALL);
	assert_true(is_waiting(&a) && begin(&a));
	assert_true(shared_orders_end(&a, &err));
	assert_false(is_waiting(&a));
}

static void a_sweep_does_not_satisfy_a_later_order(void **state)
{
	struct test_store *t = *state;
	struct shared_orders a = take_over(t, SHARDS_ALL);
	struct err err;

	assert_false(begin(&a));
	assert_true(shared_orders_give(t->store, true, false, &err));
	assert_true(shared_orders_end(&a, &err));
	assert_true(is_waiting(&a) && begin(&a));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, test_store_set_up, test_store_tear_down)
	const struct CMUnitTest tests[] = {
		CASE(an_order_survives_the_server_that_began_it),
		CASE(a_sweep_does_not_satisfy_a_later_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
