#include "store/scylla/layout.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/clock.h"
#include "store/random_row_test.h"

#define ROWS 200

static void ranges_have_what_lies_in_them(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (enum table t = 0; t < TABLE_COUNT; t++) {
		unsigned n_key = table_schema(t)->n_key;

		for (unsigned i = 0; i < ROWS; i++) {
			const void *row = random_row(t, &rand.base, mem);
			struct layout_range at = layout_tokens(t, row, n_key);

			assert_int_equal(at.first, at.last);
			for (unsigned n = 0; n < n_key; n++) {
				struct layout_range all = layout_tokens(t, row, n);

				assert_true(all.first <= at.first && at.last <= all.last);
			}
		}
	}
}

static bool same_value(const struct column *column, const void *a, const void *b)
{
	CLEANUP(buf_free) struct buf x = { 0 }, y = { 0 };

	layout_put(column, a, &x);
	layout_put(column, b, &y);
	return slice_eq(buf_slice(&x), buf_slice(&y));
}

/* Also of times so late that there are no places for them. */
static void what_is_fixed_is_the_same_in_all_rows_of_a_place(void **state UNUSED)
{
	static const enum table tables[] = { TABLE_PINS_BY_CID, TABLE_PIN_TTL_QUEUE, TABLE_WAKE,
					     TABLE_PEERS, TABLE_DENY_LIST };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t i = 0; i < ARRAY_LEN(tables) * ROWS; i++) {
		enum table t = tables[i / ROWS];
		const void *a = random_row(t, &rand.base, mem), *b = random_row(t, &rand.base, mem);
		unsigned n_key = table_schema(t)->n_key;

		if (layout_tokens(t, a, n_key).first != layout_tokens(t, b, n_key).first)
			continue;
		for (unsigned k = 0; k < n_key; k++)
			assert_true(!layout_is_fixed(t, a, k) ||
				    same_value(&table_schema(t)->columns[k], a, b));
	}
}

/* Who reads them all need not ask all nodes. */
static void what_is_read_as_a_whole_lies_together(void **state UNUSED)
{
	static const enum table tables[] = { TABLE_PEERS };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		struct layout_range all = layout_tokens(tables[i], NULL, 0);
		const void *row = random_row(tables[i], &rand.base, mem);

		assert_true((uint64_t)all.last - (uint64_t)all.first < UINT64_MAX / 200);
		for (unsigned k = 0; k < ROWS; k++) { /* in the order of their keys */
			const void *other = random_row(tables[i], &rand.base, mem);
			int64_t a = layout_tokens(tables[i], row, 1).first;
			int64_t b = layout_tokens(tables[i], other, 1).first;

			assert_true(row_key_cmp(tables[i], row, other, 1) < 0 ? a <= b : a >= b);
			row = other;
		}
	}
}

static void rows_whose_keys_begin_with_a_hash_lie_evenly(void **state UNUSED)
{
	const struct fact_row fact = { .bucket = UINT32_C(1) << (BUCKET_BITS - 1) };
	const struct copy_row copy = { .bucket = fact.bucket };

	assert_true(layout_is_even(TABLE_PINS_BY_CID) && layout_is_even(TABLE_PLACEMENTS_BY_CID));
	assert_int_equal(layout_tokens(TABLE_PINS_BY_CID, &fact, 1).first, 1);
	assert_int_equal(layout_tokens(TABLE_PLACEMENTS_BY_CID, &copy, 1).first, 1);
	assert_false(layout_is_even(TABLE_OWNER_PINS) || layout_is_even(TABLE_WAKE));
}

static void a_place_tells_when_its_ids_were_made(void **state UNUSED)
{
	static const uint8_t number[8] = { 1 };
	struct layout_span span;

	for (int64_t ms = 0; ms < INT64_C(4000000000000); ms = 2 * ms + 1234567) {
		struct owner_pin pin = { .owner = SLICE_LIT("o"),
					 .request_id = ulid_make(ms, 0, 0, number) };
		struct owner_pin found = { .owner = pin.owner };

		pin.period = (uint32_t)(ms / (US_PER_DAY / 1000));
		assert_true(layout_span(TABLE_OWNER_PINS,
					layout_tokens(TABLE_OWNER_PINS, &pin, 4).first, &found,
					&span));
		assert_int_equal(found.period, pin.period);
		assert_true(span.from_ms <= ms && ms < span.to_ms);
		assert_int_equal(span.to_ms - span.from_ms, 8000);
	}
	assert_false(layout_span(TABLE_WAKE, 1, &(struct wake){ 0 }, &span));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_place_tells_when_its_ids_were_made),
		cmocka_unit_test(ranges_have_what_lies_in_them),
		cmocka_unit_test(what_is_fixed_is_the_same_in_all_rows_of_a_place),
		cmocka_unit_test(what_is_read_as_a_whole_lies_together),
		cmocka_unit_test(rows_whose_keys_begin_with_a_hash_lie_evenly),
	};

	return cmocka_run_group_tests_name("store/layout", tests, NULL, NULL);
}
