#include "role/worker/hash_set.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Distinct for each i > 0, because the factor is odd. */
static uint32_t scattered(uint32_t i)
{
	return i * UINT32_C(0x9e3779b1);
}

static void it_holds_exactly_what_was_added(void **state)
{
	enum { COUNT = 10000 };
	struct hash_set set = { 0 };

	(void)state;
	for (uint32_t i = 1; i <= COUNT; i++) {
		assert_false(hash_set_has(&set, scattered(i)));
		hash_set_add(&set, scattered(i));
		hash_set_add(&set, scattered(i));
		assert_int_equal(set.n, i);
		assert_in_range(set.cap * sizeof(set.slots[0]), 8 * i, 16 * i);
	}
	for (uint32_t i = 1; i <= 2 * COUNT; i++)
		assert_int_equal(hash_set_has(&set, scattered(i)), i <= COUNT);
	hash_set_free(&set);
	assert_false(hash_set_has(&set, scattered(1)));
}

static void hashes_that_collide_in_the_last_slot_wrap_around(void **state)
{
	enum { COUNT = 100 };
	struct hash_set set = { 0 };

	(void)state;
	for (uint32_t i = 0; i < COUNT; i++)
		hash_set_add(&set, UINT32_MAX - i);
	for (uint32_t i = 0; i < 2 * COUNT; i++)
		assert_int_equal(hash_set_has(&set, UINT32_MAX - i), i < COUNT);
	hash_set_free(&set);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(it_holds_exactly_what_was_added),
		cmocka_unit_test(hashes_that_collide_in_the_last_slot_wrap_around),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
