#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "reconcile/request_cost.h"

static const struct request_load BASE = {
	.pins = 1e6, .peers = 100, .replicas = 3, .servers = 3, .import_rate = 100, .repair_s = 1000
};

static void idling_does_not_depend_on_the_pins(void **state UNUSED)
{
	struct request_load load = BASE;

	load.pins *= 1000;
	assert_float_equal(request_rates_of(&load).idle, request_rates_of(&BASE).idle, 0);
	load.peers += 100;
	assert_float_equal(request_rates_of(&load).idle - request_rates_of(&BASE).idle, 15, 0.01);
}

static void an_import_grows_with_its_rate_and_its_copies(void **state UNUSED)
{
	struct request_load load = BASE;

	assert_float_equal(request_rates_of(&load).import, 1180, 0.01);
	load.replicas = 1;
	load.import_rate = 10;
	assert_float_equal(request_rates_of(&load).import, 78, 0.01);
}

static void a_repair_is_cheaper_with_smaller_nodes(void **state UNUSED)
{
	struct request_load load = BASE;

	assert_float_equal(request_rates_of(&load).repair, 990, 0.01);
	load.peers *= 10;
	assert_float_equal(request_rates_of(&load).repair, 99, 0.01);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(idling_does_not_depend_on_the_pins),
		cmocka_unit_test(an_import_grows_with_its_rate_and_its_copies),
		cmocka_unit_test(a_repair_is_cheaper_with_smaller_nodes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
