#include "role/api/rate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"

static void turns_beyond_the_burst_are_spaced_and_bounded(void **state UNUSED)
{
	static const int64_t waits_ms[] = { 0, 0, 0, 0, 500, 1000 };
	const struct slice client = SLICE_LIT("a");
	struct rate *rate = rate_new();
	struct rate_answer answer;

	for (size_t i = 0; i < ARRAY_LEN(waits_ms); i++) {
		assert_true(rate_reserve(rate, client, 2, 0, US_PER_S, &answer));
		assert_int_equal(answer.wait_us, waits_ms[i] * US_PER_MS);
	}
	assert_false(rate_reserve(rate, client, 2, 0, US_PER_S, &answer));
	assert_true(rate_take(rate, SLICE_LIT("b"), 2, 0, &answer));
	assert_true(rate_reserve(rate, client, 2, US_PER_S / 2, US_PER_S, &answer));
	assert_int_equal(answer.wait_us, US_PER_S);
	rate_free(rate);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(turns_beyond_the_burst_are_spaced_and_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
