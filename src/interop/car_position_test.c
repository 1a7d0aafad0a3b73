#include "interop/car_position.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_position_keeps_the_order_of_its_blocks(void **state UNUSED)
{
	const struct cid cids[] = { { .len = 4, .bytes = { 1, CODEC_RAW } },
				    { .len = 4, .bytes = { 1, CODEC_DAG_PB } } };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct car_position forward = { 0 }, backward = { 0 }, parsed;
	struct err err;

	for (size_t i = 0; i < 2; i++) {
		car_position_advance(&forward, &cids[i]);
		car_position_advance(&backward, &cids[1 - i]);
	}
	assert_true(car_position_parse(slice_str(car_position_text(&forward, mem)), &parsed, &err));
	assert_true(car_position_eq(&parsed, &forward));
	assert_false(car_position_eq(&parsed, &backward));
}

static void malformed_positions_are_refused(void **state UNUSED)
{
	static const char *const starts[] = {
		"", ".", "0.", "-1.", "1.0", "99999999999999999999."
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct car_position parsed;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		assert_false(car_position_parse(
			slice_str(arena_printf(mem, "%s%064d", starts[i], 0)), &parsed, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_position_keeps_the_order_of_its_blocks),
		cmocka_unit_test(malformed_positions_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
