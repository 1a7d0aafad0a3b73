#include "auth/bytes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void encodings_round_trip_and_any_change_breaks_a_seal(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t len = 0; len < 200; len++) {
		uint8_t bytes[200], again[200];
		struct slice plain = SLICE_OF(bytes, len), out;
		struct digest key;
		char *sealed;

		rand_fill(&rand.base, bytes, len);
		rand_fill(&rand.base, &key, sizeof(key));
		assert_true(base64url_parse(slice_str(base64url_text(plain, mem)), mem, &out));
		assert_true(slice_eq(out, plain));
		assert_true(hex_parse(slice_str(hex_text(plain, mem)), again, len));
		assert_true(slice_eq(SLICE_OF(again, len), plain));
		sealed = arena_printf(mem, "%s", seal(&key, plain, &rand.base, mem));
		assert_true(unseal(&key, slice_str(sealed), mem, &out) && slice_eq(out, plain));
		sealed[rand_below(&rand.base, strlen(sealed))] ^= 1;
		assert_false(unseal(&key, slice_str(sealed), mem, &out));
	}
}

static void base64url_has_one_spelling(void **state UNUSED)
{
	static const char *const bad[] = { "A",   "AB",   "AA==", "+/8",  "AA A",
					   "AAB", "AA\n", "=",    "AAAA=" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice out;

	assert_string_equal(base64url_text(SLICE_LIT("\xfb\xff"), mem), "-_8");
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		assert_false(base64url_parse(slice_str(bad[i]), mem, &out));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(encodings_round_trip_and_any_change_breaks_a_seal),
		cmocka_unit_test(base64url_has_one_spelling),
	};

	return cmocka_run_group_tests_name("auth/bytes", tests, NULL, NULL);
}
