#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "service/documents.h"
#include "service/holds.h"

#define T0   INT64_C(1800000000000000)
#define WEEK (7 * US_PER_DAY)
#define YEAR (365 * US_PER_DAY)

static struct holds running(void)
{
	struct holds h = { 0 };

	assert_true(holds_see_time(&h, T0, WEEK));
	return h;
}

/* One letter for each kind of work: - it runs, R it waits for a restore, C for the clock. */
static void expect(const struct holds *h, int64_t now_us, const char *reasons)
{
	char found[WORK_KINDS + 1] = "";

	for (enum held_work work = 0; work < WORK_KINDS; work++)
		found[work] = "-RC"[holds_reason(h, work, now_us)];
	assert_string_equal(found, reasons);
}

static void a_gap_of_a_week_needs_no_confirmation(void **state UNUSED)
{
	struct holds h = running();

	assert_false(holds_see_time(&h, T0 + 9 * US_PER_MIN, WEEK));
	expect(&h, T0 + 9 * US_PER_MIN + WEEK, "----");
	expect(&h, T0 - WEEK, "----");
	expect(&h, T0 + WEEK + US_PER_H, "-CCC");
	expect(&h, T0 - WEEK - US_PER_H, "-CCC");
	expect(&(struct holds){ 0 }, T0, "----");
	assert_true(holds_see_time(&h, T0, 0));
	expect(&h, T0 + YEAR, "----");
}

static void a_wrong_clock_is_not_remembered(void **state UNUSED)
{
	struct holds h = running();

	assert_false(holds_see_time(&h, T0 + YEAR, WEEK));
	assert_int_equal(holds_expiry_time(&h, T0 + YEAR), T0);
	assert_int_equal(holds_expiry_time(&h, T0 - YEAR), T0 - YEAR);
	expect(&h, T0 + US_PER_MIN, "----");
	assert_int_equal(holds_expiry_time(&h, T0 + US_PER_MIN), T0 + US_PER_MIN);
}

static void an_independent_clock_confirms_only_expiry(void **state UNUSED)
{
	struct holds h = running();

	assert_false(holds_see_other_clock(&h, T0 + YEAR, T0));
	assert_false(holds_see_other_clock(&h, T0 + YEAR, INT64_MIN));
	assert_true(holds_see_other_clock(&h, T0 + YEAR, T0 + YEAR - US_PER_MIN));
	for (int64_t now = T0 + YEAR; now < T0 + 2 * YEAR; now += US_PER_DAY) {
		holds_see_time(&h, now, WEEK);
		expect(&h, now, "--CC");
	}
}

static void billing_stays_paused_after_restore_mode(void **state UNUSED)
{
	struct holds h = running();

	holds_see_mark(&h, T0 + 1);
	expect(&h, T0, "RRRR");
	expect(&h, T0 + YEAR, "RCRR");
	assert_int_equal(holds_expiry_time(&h, T0), 0);
	assert_false(holds_doubt_clock(&h, T0));
	holds_see_mark(&h, 0);
	expect(&h, T0, "---R");
	assert_int_equal(h.epoch, T0 + 1);
}

static void a_check_and_a_release_count_for_one_restore(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds h = running();

	assert_true(holds_node_is_checked(&h, 9) && !holds_release_entries(&h));
	assert_false(holds_see_check(&h, 9, mem));
	holds_see_mark(&h, T0);
	assert_true(holds_see_check(&h, 9, mem));
	assert_false(holds_see_check(&h, 9, mem));
	assert_true(holds_node_is_checked(&h, 9));
	assert_false(holds_node_is_checked(&h, 8) || holds_node_is_checked(&h, 900));

	h.released = h.epoch;
	assert_false(holds_release_entries(&h));
	holds_see_mark(&h, 0);
	assert_true(holds_release_entries(&h));
	holds_see_mark(&h, T0 + 1);
	holds_see_mark(&h, 0);
	assert_false(holds_node_is_checked(&h, 9) || holds_release_entries(&h));
}

static void a_restore_in_the_future_puts_no_order_in_doubt(void **state UNUSED)
{
	struct holds h = running();

	holds_see_mark(&h, T0 + YEAR);
	assert_int_equal(holds_doubted_before(&h, T0), 0);
	assert_int_equal(holds_doubted_before(&h, T0 + YEAR), T0 + YEAR);
}

static void any_state_is_read_back(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(json_decref) json_t *body = json_object();
		struct holds h = running(), read;
		struct rand_seeded rand;
		struct err err;

		rand_init_seeded(&rand, seed);
		holds_see_mark(&h, (int64_t)rand_below(&rand.base, T0));
		holds_see_mark(&h, 0);
		for (uint64_t n = rand_below(&rand.base, 20); n > 0; n--)
			holds_see_check(&h, (uint32_t)rand_below(&rand.base, 100), mem);
		h.released = rand_below(&rand.base, 2) * h.epoch;
		holds_encode(&h, body);
		assert_true(holds_decode(body, mem, &read, &err));
		assert_true(read.epoch == h.epoch && read.billing_paused && read.seen_at == T0 &&
			    read.expiry_seen_at == T0 && read.max_gap_us == WEEK);
		assert_true(slice_eq(read.checked, h.checked) && read.released == h.released);
	}
}

static void a_damaged_document_is_an_error(void **state UNUSED)
{
	static const char *const bodies[] = { "{\"epoch\":-1}", "{\"seen_at\":\"1\"}",
					      "{\"checked\":\"0\"}", "{\"released_epoch\":\"7\"}" };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
		CLEANUP(json_decref) json_t *body = json_loads(bodies[i], 0, NULL);
		struct holds h;
		struct err err;

		assert_false(holds_decode(body, mem, &h, &err));
		assert_int_equal(err.code, ERR_CORRUPT);
	}
}

static void pins_are_overdue_by_the_end_of_restore_mode_if_that_is_known(void **state UNUSED)
{
	const int64_t start = 1000 * US_PER_DAY, end = start + US_PER_H;
	struct holds h = { 0 };

	assert_int_equal(holds_overdue_by(&h, end), 0);
	holds_see_mark(&h, start);
	assert_int_equal(holds_overdue_by(&h, end), start);
	h.resumed_at = end;
	assert_int_equal(holds_overdue_by(&h, end - US_PER_S), end);
	assert_int_equal(holds_overdue_by(&h, end + US_PER_DAY), end);
	h.resumed_at = end + 365 * US_PER_DAY;
	assert_int_equal(holds_overdue_by(&h, end), start);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_gap_of_a_week_needs_no_confirmation),
		cmocka_unit_test(a_wrong_clock_is_not_remembered),
		cmocka_unit_test(an_independent_clock_confirms_only_expiry),
		cmocka_unit_test(billing_stays_paused_after_restore_mode),
		cmocka_unit_test(a_check_and_a_release_count_for_one_restore),
		cmocka_unit_test(a_restore_in_the_future_puts_no_order_in_doubt),
		cmocka_unit_test(any_state_is_read_back),
		cmocka_unit_test(a_damaged_document_is_an_error),
		cmocka_unit_test(pins_are_overdue_by_the_end_of_restore_mode_if_that_is_known),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
