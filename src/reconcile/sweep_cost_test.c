#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"
#include "reconcile/sweep_cost.h"

static void the_pause_keeps_a_step_within_the_budget(void **state UNUSED)
{
	const struct sweep_work work = { .pages = 1, .checked = 16 };

	assert_int_equal(sweep_requests(&work), 100);
	assert_int_equal(sweep_pause_us(&work, (struct sweep_pace){ 20, 0 }), 20);
	assert_int_equal(sweep_pause_us(&work, (struct sweep_pace){ 20, 100 }), US_PER_S);
	assert_int_equal(sweep_pause_us(&work, (struct sweep_pace){ US_PER_MIN, 100 }), US_PER_MIN);
}

static void a_sweep_that_checks_every_cid_takes_longer(void **state UNUSED)
{
	const struct sweep_pace pace = { 20 * US_PER_MS, 5000 };

	assert_int_equal((int)sweep_seconds(256000, 64, pace), 50);
	assert_int_equal((int)sweep_seconds(256000, 1, pace), 364);
}

static void the_budget_for_a_duration_gives_that_duration(void **state UNUSED)
{
	for (uint64_t cids = 400000000; cids < 4500000000; cids *= 2) {
		const struct sweep_pace pace = { .budget = sweep_budget_for((double)cids, 64,
									    600000) };

		assert_in_range((uint64_t)sweep_seconds((double)cids, 64, pace), 594000, 600000);
	}
	assert_int_equal(sweep_budget_for(5e9, 64, 600000), 0);
}

static void a_large_node_is_listed_less_often(void **state UNUSED)
{
	assert_int_equal(inventory_pause_us(US_PER_H, 0), US_PER_H);
	assert_int_equal(inventory_pause_us(US_PER_H, INVENTORY_PINS), US_PER_H);
	assert_int_equal(inventory_pause_us(US_PER_H, 100000000), 25 * US_PER_H);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_pause_keeps_a_step_within_the_budget),
		cmocka_unit_test(a_sweep_that_checks_every_cid_takes_longer),
		cmocka_unit_test(the_budget_for_a_duration_gives_that_duration),
		cmocka_unit_test(a_large_node_is_listed_less_often),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
