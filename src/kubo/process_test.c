#include "kubo/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void only_a_ring_with_room_shows_the_start(void **state UNUSED)
{
	struct kubo_process p = { 0 };

	assert_false(kubo_process_read(SLICE_LIT("\"memstats\": {\"PauseEnd\":[0,0]}"), &p));
	assert_false(kubo_process_ran_at(p, 4) || kubo_process_started_after(p, 4));
	assert_true(
		kubo_process_read(SLICE_LIT("\"memstats\": {\"PauseEnd\":[5000,9000,0]},"), &p));
	assert_true(kubo_process_started_after(p, 4) && kubo_process_ran_at(p, 5) &&
		    p.until_us == 9);
	assert_true(
		kubo_process_read(SLICE_LIT("\"memstats\": {\"PauseEnd\":[9000,5000,7000]}"), &p));
	assert_false(kubo_process_ran_at(p, 4) || kubo_process_started_after(p, 4));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_ring_with_room_shows_the_start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
