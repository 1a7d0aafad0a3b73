#include "base/cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct manual_clock {
	struct clock base;
	int64_t now_us;
};

static int64_t manual_time(struct clock *clock)
{
	return ((struct manual_clock *)clock)->now_us;
}

/* Returns the epoch for a later put, after asserting whether the key is cached. */
static uint64_t expect(struct cache *cache, const char *key, bool cached)
{
	uint64_t epoch;
	CLEANUP(cached_release) struct cached *entry = cache_get(cache, slice_str(key), &epoch);

	assert_int_equal(entry != NULL, cached);
	return epoch;
}

static void put(struct cache *cache, const char *key, uint64_t epoch)
{
	CLEANUP(cached_release) struct cached *entry = cached_new();

	cache_put(cache, slice_str(key), entry, 10, epoch);
}

static void an_entry_lasts_until_it_expires_or_is_invalidated(void **state UNUSED)
{
	struct manual_clock clock = { { manual_time, manual_time }, 1 };
	struct cache *cache = cache_new(&clock.base);

	put(cache, "a", expect(cache, "a", false));
	put(cache, "b", expect(cache, "b", false));
	cache_forget(cache, SLICE_LIT("a"));
	expect(cache, "a", false);
	clock.now_us += 9;
	expect(cache, "b", true);
	clock.now_us++;
	put(cache, "b", expect(cache, "b", false));
	expect(cache, "b", true);
	cache_clear(cache);
	expect(cache, "b", false);
	cache_free(cache);
}

static void a_value_read_before_an_invalidation_is_not_kept(void **state UNUSED)
{
	struct manual_clock clock = { { manual_time, manual_time }, 1 };
	struct cache *cache = cache_new(&clock.base);
	const uint64_t epoch = expect(cache, "a", false);

	cache_forget(cache, SLICE_LIT("a"));
	put(cache, "a", epoch);
	expect(cache, "a", false);
	cache_free(cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_entry_lasts_until_it_expires_or_is_invalidated),
		cmocka_unit_test(a_value_read_before_an_invalidation_is_not_kept),
	};

	return cmocka_run_group_tests_name("base/cache", tests, NULL, NULL);
}
