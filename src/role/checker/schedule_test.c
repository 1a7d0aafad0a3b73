#include "role/checker/schedule.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW (1000 * US_PER_S)

static void assert_next(const struct check_schedule *s, bool alone, enum checkup_scope scope,
			int64_t in_us)
{
	enum checkup_scope next;

	assert_int_equal(check_schedule_next(s, alone, &next), NOW + in_us);
	assert_int_equal(next, scope);
}

static void a_node_is_checked_when_it_comes_up_returns_and_daily(void **state UNUSED)
{
	struct check_schedule s = { 0 };
	enum checkup_scope scope;

	for (int returns = 0; returns < 2; returns++) {
		check_schedule_see(&s, false, 0, NOW);
		assert_int_equal(check_schedule_next(&s, true, &scope), INT64_MAX);
		check_schedule_see(&s, true, 0, NOW);
		assert_next(&s, false, CHECKUP_ALL, US_PER_S);
		check_schedule_done(&s, CHECKUP_ALL, CHECKUP_SETTLED, 2, NOW);
		check_schedule_see(&s, true, 0, NOW);
		assert_next(&s, true, CHECKUP_ALL, CHECK_DAILY_US);
		assert_next(&s, false, CHECKUP_CONNECTIONS, CHECK_CONNECT_US);
	}
	check_schedule_see(&s, true, 1, NOW);
	assert_next(&s, false, CHECKUP_ALL, US_PER_S);
	for (int seen = 0; seen < 2; seen++) {
		check_schedule_done(&s, CHECKUP_ALL, CHECKUP_SETTLED, 2, NOW);
		check_schedule_see_collection(&s, 7, NOW);
		assert_next(&s, true, CHECKUP_ALL, seen ? CHECK_DAILY_US : US_PER_S);
	}
}

static void faults_and_misses_are_checked_sooner_and_many_nodes_later(void **state UNUSED)
{
	struct check_schedule s = { 0 };

	check_schedule_see(&s, true, 0, NOW);
	check_schedule_done(&s, CHECKUP_ALL, CHECKUP_UNREACHED, 2, NOW);
	check_schedule_done(&s, CHECKUP_ALL, CHECKUP_UNREACHED, 2, NOW);
	assert_next(&s, false, CHECKUP_ALL, 4 * US_PER_S);
	check_schedule_done(&s, CHECKUP_ALL, CHECKUP_UNSETTLED, 200, NOW);
	assert_next(&s, true, CHECKUP_REPEAT, 20 * CHECK_UNSETTLED_US);
	assert_next(&s, false, CHECKUP_CONNECTIONS, 20 * CHECK_CONNECT_US);
}

static void a_gateway_that_fails_between_checks_makes_the_whole_check_due(void **state UNUSED)
{
	struct check_schedule s = { .has_gateway = true };

	check_schedule_see(&s, true, 0, NOW);
	check_schedule_done(&s, CHECKUP_ALL, CHECKUP_SETTLED, 1, NOW);
	assert_next(&s, true, CHECKUP_GATEWAY, CHECK_GATEWAY_US);
	check_schedule_done(&s, CHECKUP_GATEWAY, CHECKUP_SETTLED, 1, NOW + CHECK_GATEWAY_US);
	assert_next(&s, true, CHECKUP_GATEWAY, 2 * CHECK_GATEWAY_US);
	check_schedule_done(&s, CHECKUP_GATEWAY, CHECKUP_UNSETTLED, 1, NOW + 2 * CHECK_GATEWAY_US);
	assert_next(&s, true, CHECKUP_REPEAT, 2 * CHECK_GATEWAY_US);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_is_checked_when_it_comes_up_returns_and_daily),
		cmocka_unit_test(faults_and_misses_are_checked_sooner_and_many_nodes_later),
		cmocka_unit_test(a_gateway_that_fails_between_checks_makes_the_whole_check_due),
	};
	return cmocka_run_group_tests_name("role/checker/schedule", tests, NULL, NULL);
}
