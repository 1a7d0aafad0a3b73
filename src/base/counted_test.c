#include "base/counted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/attr.h"

static void only_one_is_singular(void **state UNUSED)
{
	assert_string_equal(counted(1, "pin").text, "1 pin");
	assert_string_equal(counted(0, "pin").text, "0 pins");
	assert_string_equal(counted(1, "copy is|copies are").text, "1 copy is");
	assert_string_equal(counted(2, "copy is|copies are").text, "2 copies are");
	assert_string_equal(counted(UINT64_MAX, "key").text, "18446744073709551615 keys");
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(only_one_is_singular) };

	return cmocka_run_group_tests_name("base/counted", tests, NULL, NULL);
}
