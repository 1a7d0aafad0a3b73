#include "billing/warned.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void traffic_warns_once_for_each_level_and_month(void **state UNUSED)
{
	static const struct {
		int64_t day, percent;
		bool warns;
	} steps[] = {
		{ .day = 1, .percent = 89 },
		{ .day = 1, .percent = 90, .warns = true },
		{ .day = 2, .percent = 99 },
		{ .day = 2, .percent = 100, .warns = true },
		{ .day = 3, .percent = 95 }, /* unsent bytes were taken back */
		{ .day = 3, .percent = 100 },
		{ .day = 4, .percent = 50 }, /* the cap was raised */
		{ .day = 5, .percent = 100, .warns = true },
		{ .day = 31, .percent = 90, .warns = true }, /* the next month */
	};
	struct warned was = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		const struct warning_facts facts = { .today = steps[i].day,
						     .traffic_percent = steps[i].percent };
		const struct warned is = warned_step(was, facts);

		assert_int_equal(warned_of_traffic(was, is), steps[i].warns);
		assert_true(warned_equal(warned_step(is, facts), is));
		was = is;
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(traffic_warns_once_for_each_level_and_month),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
