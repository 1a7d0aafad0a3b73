#include "cli/sync/sync_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"

#define NOW_US (20000 * US_PER_DAY)
#define TTL_US (100 * US_PER_DAY)

static void a_ttl_is_renewed_after_a_hundredth_of_it(void **state UNUSED)
{
	static const struct {
		int64_t expires_at;
		unsigned differ;
	} cases[] = {
		{ .expires_at = NOW_US + TTL_US },
		{ .expires_at = NOW_US + TTL_US - US_PER_DAY },
		{ .expires_at = NOW_US + TTL_US - US_PER_DAY - 1, .differ = SETTING_EXPIRY },
		{ .expires_at = NOW_US + 2 * TTL_US, .differ = SETTING_EXPIRY },
		{ .expires_at = 0, .differ = SETTING_EXPIRY },
	};
	const struct pin_ask entry = { .given = SETTING_EXPIRY, .ttl_us = TTL_US };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct pin_settings pin = { .expires_at = cases[i].expires_at };

		assert_int_equal(sync_differences(&entry, &pin, NOW_US, mem), cases[i].differ);
	}
}

static void only_the_settings_of_the_entry_are_compared(void **state UNUSED)
{
	struct pair colour = { .key = SLICE_LIT("colour"), .value = SLICE_LIT("red") };
	const struct pair_list meta = { .at = &colour, .n = 1 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pin_settings pin = { .priority = 3,
					  .expires_at = NOW_US,
					  .meta = pin_meta_with_gateway(meta, &SLICE_LIT("off"),
									mem) };
	struct pin_ask entry = { .given = SETTING_META, .meta = meta };

	assert_int_equal(sync_differences(&entry, &pin, NOW_US, mem), 0);
	entry.given |= SETTING_PRIORITY | SETTING_EXPIRY;
	entry.meta = pin_meta_with_gateway(meta, &SLICE_LIT("on"), mem);
	assert_int_equal(sync_differences(&entry, &pin, NOW_US, mem),
			 SETTING_PRIORITY | SETTING_EXPIRY | SETTING_GATEWAY);
}

static void entries_agree_only_in_everything(void **state UNUSED)
{
	const struct pin_ask entries[] = {
		{ .given = 0 },
		{ .direct = true },
		{ .given = SETTING_PRIORITY },
		{ .given = SETTING_PRIORITY, .priority = 1 },
		{ .given = SETTING_EXPIRY },
		{ .given = SETTING_EXPIRY, .ttl_us = TTL_US },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(entries); i++)
		for (size_t k = 0; k < ARRAY_LEN(entries); k++)
			assert_int_equal(sync_entries_agree(&entries[i], &entries[k], mem), i == k);
}

static void a_pin_ranks_by_its_expiry_and_then_by_its_copies(void **state UNUSED)
{
	const struct pin_settings rising[] = {
		{ .expires_at = NOW_US, .rf_min = 3, .rf_max = 3 },
		{ .expires_at = NOW_US + US_PER_S, .rf_min = 1, .rf_max = 1 },
		{ .rf_min = 1, .rf_max = 1 },
		{ .rf_min = 1, .rf_max = 2 },
		{ .rf_min = 2, .rf_max = 2 },
		{ .rf_min = REPLICAS_EVERYWHERE, .rf_max = REPLICAS_EVERYWHERE },
	};

	for (size_t i = 1; i < ARRAY_LEN(rising); i++)
		assert_true(sync_rank(&rising[i]) > sync_rank(&rising[i - 1]));
}

static void a_script_needs_force_to_remove_over_half(void **state UNUSED)
{
	struct sync_removal removal = { .pins = 4, .removals = 2, .has_yes = true };

	assert_false(sync_needs_force(removal));
	removal.removals = 3;
	assert_true(sync_needs_force(removal));
	removal.has_force = true;
	assert_false(sync_needs_force(removal));
	assert_false(sync_needs_force((struct sync_removal){ .pins = 4, .removals = 4 }));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_ttl_is_renewed_after_a_hundredth_of_it),
		cmocka_unit_test(only_the_settings_of_the_entry_are_compared),
		cmocka_unit_test(entries_agree_only_in_everything),
		cmocka_unit_test(a_pin_ranks_by_its_expiry_and_then_by_its_copies),
		cmocka_unit_test(a_script_needs_force_to_remove_over_half),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
