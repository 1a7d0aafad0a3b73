#include "base/cleanup.h"
#include "content/fair_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_flood_stays_within_the_bound_and_evicts_no_other_owner(void **state UNUSED)
{
	static const uint8_t value[1000];
	struct fair_cache *cache = fair_cache_new(10000, 1);
	CLEANUP(buf_free) struct buf found = { 0 };

	fair_cache_put(cache, SLICE_LIT("quiet"), SLICE_LIT("key"), SLICE_LIT("old"));
	fair_cache_put(cache, SLICE_LIT("quiet"), SLICE_LIT("key"), SLICE_LIT("new"));
	for (uint8_t key = 0; key < 100; key++)
		fair_cache_put(cache, SLICE_LIT("busy"), SLICE_OF(&key, 1),
			       SLICE_OF(value, sizeof(value)));
	assert_true(fair_cache_get(cache, SLICE_LIT("key"), &found));
	assert_true(slice_eq_str(buf_slice(&found), "new"));
	for (uint8_t key = 0; key < 100; key++)
		assert_int_equal(fair_cache_get(cache, SLICE_OF(&key, 1), &found), key >= 92);
	fair_cache_free(cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_flood_stays_within_the_bound_and_evicts_no_other_owner),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
