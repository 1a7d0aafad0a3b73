#include "remote/agent/order_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { NEW = -1, UNANSWERED = -2 };

/* One of those, or the result of the answer that is sent again. */
static int take(struct order_log *log, uint64_t id, uint64_t handle)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbAnswer *answer;

	if (order_log_take(log, &(PbOrder){ .id = id, .handle = handle }, US_PER_H, mem, &answer))
		return NEW;
	return answer ? (int)answer->result : UNANSWERED;
}

static void answer(struct order_log *log, uint64_t id, uint32_t result)
{
	PbAnswer answer = PINFOLD__V1__ANSWER__INIT;

	answer.id = id;
	answer.result = result;
	order_log_answer(log, &answer);
}

static void a_repeated_order_gets_its_answer_and_is_never_new(void **state UNUSED)
{
	struct order_log log = { 0 };

	assert_int_equal(take(&log, 1, 5), NEW);
	assert_int_equal(take(&log, 1, 5), UNANSWERED);
	answer(&log, 1, 7);
	assert_int_equal(take(&log, 2, 6), NEW);
	assert_int_equal(take(&log, 1, 5), 7);
	assert_int_equal(take(&log, 3, 5), NEW);
	assert_int_equal(log.bytes, 0);
	assert_int_equal(take(&log, 1, 5), UNANSWERED); /* it was overtaken by its successor */
	assert_int_equal(take(&log, 0, 5), NEW);
	assert_int_equal(take(&log, 0, 5), NEW);
	order_log_free(&log);
}

static void old_orders_are_forgotten(void **state UNUSED)
{
	struct order_log log = { 0 };

	assert_int_equal(take(&log, 1, 0), NEW);
	answer(&log, 1, 7);
	order_log_expire(&log, US_PER_H + ORDER_LOG_US - 1);
	assert_int_equal(take(&log, 1, 0), 7);
	order_log_expire(&log, US_PER_H + ORDER_LOG_US);
	assert_int_equal(log.orders.n, 0);
	assert_int_equal(log.bytes, 0);
	order_log_free(&log);
}

static void a_handle_outlives_its_older_orders(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct order_log log = { 0 };
	PbAnswer *none;

	assert_true(order_log_take(&log, &(PbOrder){ .id = 1, .handle = 5 }, 0, mem, &none));
	assert_int_equal(take(&log, 2, 5), NEW);
	answer(&log, 2, 7);
	order_log_expire(&log, US_PER_H);
	assert_int_equal(log.orders.n, 1);
	assert_int_equal(take(&log, 2, 5), 7);
	assert_int_equal(take(&log, 0, 5), NEW);
	assert_int_equal(take(&log, 2, 5), UNANSWERED);
	order_log_expire(&log, US_PER_H + ORDER_LOG_US);
	assert_int_equal(log.newest.n, 0);
	order_log_free(&log);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_repeated_order_gets_its_answer_and_is_never_new),
		cmocka_unit_test(old_orders_are_forgotten),
		cmocka_unit_test(a_handle_outlives_its_older_orders),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
