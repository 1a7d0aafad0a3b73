#include "role/api/slot_wait.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_wait_ends_for_the_strongest_reason(void **state UNUSED)
{
	static const struct {
		enum slot_state state;
		bool cancelled, overdue;
		enum slot_wait_result want;
	} rows[] = {
		{ .state = SLOT_WAITING, .want = SLOT_WAIT_PENDING },
		{ .state = SLOT_WAITING, .overdue = true, .want = SLOT_WAIT_TIMED_OUT },
		{ .state = SLOT_WAITING, .cancelled = true, .want = SLOT_WAIT_CANCELLED },
		{ .state = SLOT_HELD, .want = SLOT_WAIT_HELD },
		{ .state = SLOT_HELD, .overdue = true, .want = SLOT_WAIT_HELD },
		{ .state = SLOT_HELD, .cancelled = true, .want = SLOT_WAIT_CANCELLED },
		{ .state = SLOT_NONE, .want = SLOT_WAIT_QUEUE_FULL },
		{ .state = SLOT_NONE, .cancelled = true, .want = SLOT_WAIT_CANCELLED },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(slot_wait_decide(rows[i].state, rows[i].cancelled,
						  rows[i].overdue),
				 rows[i].want);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_wait_ends_for_the_strongest_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
