#include "role/api/psa/search_slots.h"

#include "base/attr.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void one_owner_cannot_exclude_another(void **state UNUSED)
{
	struct search_slots slots = { 0 };

	assert_true(search_slot_take(&slots, SLICE_LIT("a")));
	assert_false(search_slot_take(&slots, SLICE_LIT("a")));
	assert_true(search_slot_take(&slots, SLICE_LIT("b")));
	assert_false(search_slot_take(&slots, SLICE_LIT("c")));
	search_slot_release(&slots, SLICE_LIT("a"));
	assert_false(search_slot_take(&slots, SLICE_LIT("b")));
	assert_true(search_slot_take(&slots, SLICE_LIT("c")));
}

int main(void)
{
	static const struct CMUnitTest tests[] = { cmocka_unit_test(
		one_owner_cannot_exclude_another) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
