#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/attr.h"
#include "role/api/bulk_pace.h"

#define IMPORTER SLICE_LIT("importer")
#define OTHER    SLICE_LIT("other")

static void only_the_cause_of_a_backlog_waits(void **state UNUSED)
{
	struct bulk_pace *pace = bulk_pace_new();

	bulk_pace_add(pace, IMPORTER, 5000, 0);
	bulk_pace_add(pace, OTHER, 100, 0);
	assert_false(bulk_pace_delays(pace, IMPORTER, BULK_BACKLOG_MIN - 1, 0));
	assert_true(bulk_pace_delays(pace, IMPORTER, BULK_BACKLOG_MIN, 0));
	assert_false(bulk_pace_delays(pace, OTHER, BULK_BACKLOG_MIN, 0));
	assert_false(bulk_pace_delays(pace, IMPORTER, 90000, 0)); /* a repair, not its lines */
	bulk_pace_free(pace);
}

static void lines_are_forgotten_with_time_and_not_for_other_owners(void **state UNUSED)
{
	struct bulk_pace *pace = bulk_pace_new();

	bulk_pace_add(pace, IMPORTER, 1000, 0);
	for (unsigned i = 0; i < 1000; i++) {
		char name[16];

		snprintf(name, sizeof(name), "o%u", i);
		bulk_pace_add(pace, slice_str(name), 10, 0);
	}
	assert_true(bulk_pace_delays(pace, IMPORTER, BULK_BACKLOG_MIN, BULK_HALF_LIFE_US));
	assert_false(bulk_pace_delays(pace, IMPORTER, BULK_BACKLOG_MIN, 2 * BULK_HALF_LIFE_US));
	assert_false(bulk_pace_delays(pace, IMPORTER, BULK_BACKLOG_MIN, US_PER_DAY));
	bulk_pace_free(pace);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_cause_of_a_backlog_waits),
		cmocka_unit_test(lines_are_forgotten_with_time_and_not_for_other_owners),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
