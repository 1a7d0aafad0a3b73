#include "model/pin_settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "model/setting_samples_test.h"

static void the_table_has_each_bit_once(void **state UNUSED)
{
	unsigned seen = 0;

	FOR_EACH_SETTING (s, ~0U) {
		assert_int_equal(__builtin_popcount(s->bit), 1);
		assert_false(seen & s->bit);
		seen |= s->bit;
	}
	assert_int_equal(seen, SETTINGS_ALL);
}

static void a_merge_takes_exactly_the_named_settings(void **state UNUSED)
{
	for (unsigned n = 1; n <= 2; n++)
		for (unsigned which = 0; which < SETTINGS_END; which++) {
			CLEANUP(arena_free) struct arena *mem = arena_new();
			const struct pin_settings a = sample_settings(n, mem);
			const struct pin_settings b = sample_settings(n + 1, mem);
			const struct pin_settings merged = pin_settings_merge(&a, &b, which, mem);

			assert_int_equal(pin_settings_diff(&merged, &a), which & SETTINGS_ALL);
			assert_int_equal(pin_settings_diff(&merged, &b), ~which & SETTINGS_ALL);
		}
}

static void a_copy_outlives_its_original(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct arena *gone = arena_new();
	const struct pin_settings original = sample_settings(1, gone);
	const struct pin_settings copy = pin_settings_copy(&original, mem);
	const struct pin_settings expected = sample_settings(1, mem);

	arena_free(gone);
	assert_true(pin_settings_equal(&copy, &expected));
	assert_int_equal(pin_settings_used(&copy), SETTINGS_ALL);
}

/* Sorted keys around the gateway's, which is absent, on or off. */
static struct pin_settings random_meta(struct rand *rand, struct arena *mem)
{
	static const char *const keys[] = { "a", PIN_META_GATEWAY, "z" };
	struct pin_settings out = { .meta = { .at = arena_new_array(mem, struct pair, 3) } };

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (rand_below(rand, 3) > 0)
			out.meta.at[out.meta.n++] = (struct pair){
				.key = slice_str(keys[i]),
				.value = slice_str(rand_below(rand, 2) ? "on" : "off"),
			};
	return out;
}

static void metadata_and_gateway_change_separately(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 5000; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct pin_settings a = random_meta(&rand.base, mem);
		const struct pin_settings b = random_meta(&rand.base, mem);
		const struct pin_settings meta = pin_settings_merge(&a, &b, SETTING_META, mem);
		const struct pin_settings gateway =
			pin_settings_merge(&a, &b, SETTING_GATEWAY, mem);

		assert_int_equal(pin_settings_equal(&a, &b), pair_list_eq(a.meta, b.meta));
		assert_int_equal(pin_meta_opts_out(meta.meta), pin_meta_opts_out(a.meta));
		assert_int_equal(pin_meta_opts_out(gateway.meta), pin_meta_opts_out(b.meta));
		assert_false(pin_settings_diff(&meta, &b) & SETTING_META);
		assert_false(pin_settings_diff(&gateway, &a) & SETTING_META);
		for (size_t k = 1; k < gateway.meta.n; k++)
			assert_true(slice_cmp(gateway.meta.at[k - 1].key, gateway.meta.at[k].key) <
				    0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_table_has_each_bit_once),
		cmocka_unit_test(a_merge_takes_exactly_the_named_settings),
		cmocka_unit_test(a_copy_outlives_its_original),
		cmocka_unit_test(metadata_and_gateway_change_separately),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
