#include "base/nearest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void the_nearest_name_is_suggested_if_it_is_near(void **state UNUSED)
{
	static const char *const names[] = { "pin add", "pin ls", "peer ls", "status" };

	assert_string_equal(nearest("pin lst", names, 4), "pin ls");
	assert_string_equal(nearest("staus", names, 4), "status");
	assert_string_equal(nearest("stauts", names, 4), "status");
	assert_null(nearest("frobnicate", names, 4));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_nearest_name_is_suggested_if_it_is_near),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
