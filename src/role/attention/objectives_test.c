#include "role/attention/objectives.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_a_possible_cause_explains_a_breach(void **state UNUSED)
{
	bool present[ATTENTION_CODES] = {
		[ATTENTION_BACKUP_OLD] = true, [ATTENTION_OBJECTIVES_BREACHED] = true
	};

	for (enum slo_objective objective = 0; objective < SLO_OBJECTIVES; objective++)
		assert_false(objective_is_explained(objective, present));
	present[ATTENTION_BACKLOG] = true;
	assert_true(objective_is_explained(SLO_PIN_LATENCY, present));
	assert_false(objective_is_explained(SLO_API_AVAILABILITY, present));
	present[ATTENTION_NODES_DOWN] = true;
	assert_true(objective_is_explained(SLO_API_AVAILABILITY, present));
	assert_false(objective_is_explained(SLO_HOT_PREFIX, present));
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		only_a_possible_cause_explains_a_breach) };

	return cmocka_run_group_tests_name("role/attention/objectives", tests, NULL, NULL);
}
