#include "content/lag.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void a_slower_node_stays_and_a_stopped_one_drops_out(void **state UNUSED)
{
	assert_false(lag_is_too_long((struct lag){ .total_us = LAG_GRACE_US }, LAG_GRACE_US));
	assert_false(lag_is_too_long((struct lag){ .total_us = US_PER_H }, 2 * US_PER_H));
	assert_true(lag_is_too_long((struct lag){ .total_us = 3 * US_PER_H }, 4 * US_PER_H));
	assert_true(lag_is_too_long(
		(struct lag){ .total_us = 11 * US_PER_S, .silent_us = 11 * US_PER_S }, US_PER_H));
	assert_int_equal(lag_grace_us(US_PER_H), LAG_GRACE_US + US_PER_MIN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slower_node_stays_and_a_stopped_one_drops_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
