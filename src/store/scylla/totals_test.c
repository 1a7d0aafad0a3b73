#include "store/scylla/totals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct owner_total of(const char *owner, int64_t pins)
{
	return (struct owner_total){ .owner = slice_str(owner),
				     .writer = 3,
				     .status = 1,
				     .pins = pins,
				     .bytes = 10 * pins };
}

static void tell(struct totals *t, const struct owner_total *row)
{
	struct stored_sums stored = { 0 };

	stored.pins[row->status] = row->pins;
	stored.bytes[row->status] = row->bytes;
	totals_tell(t, row, &stored);
}

static bool hold_and_add(struct totals *t, const struct owner_total *more, int64_t now_us,
			 struct owner_total *sum, int64_t *at)
{
	struct totals_write write;

	if (!totals_hold(t, more))
		return false;
	write = totals_add(t, more, 1, now_us);
	assert_int_equal(write.n, 1);
	*sum = write.rows[0];
	*at = write.at;
	return true;
}

static void what_was_written_is_added_to(void **state)
{
	struct totals *t = totals_new();
	struct owner_total one = of("a", 1), stored = of("a", 5), sum, later;
	int64_t at, then;

	(void)state;
	assert_false(hold_and_add(t, &one, 100, &sum, &at));
	tell(t, &stored);
	assert_true(hold_and_add(t, &one, 100, &sum, &at));
	assert_int_equal(sum.pins, 6);
	assert_int_equal(sum.bytes, 60);
	assert_int_equal(at, 100);
	/* Another one before that is written, by a clock that was set back. */
	assert_true(hold_and_add(t, &one, 50, &later, &then));
	assert_int_equal(later.pins, 7);
	assert_int_equal(then, 101);
	totals_let_go(t, &sum, at, true);
	totals_let_go(t, &later, then, true);
	one.writer = 2;
	assert_false(hold_and_add(t, &one, 100, &sum, &at));
	totals_free(t);
}

static void what_may_not_be_there_is_read_again(void **state)
{
	struct totals *t = totals_new();
	struct owner_total one = of("a", 1), stored = of("a", 0), sum;
	int64_t at;

	(void)state;
	tell(t, &stored);
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	totals_let_go(t, &sum, at, false);
	/* While one is being written what is stored says nothing. */
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	tell(t, &stored);
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	assert_int_equal(sum.pins, 4);
	for (int i = 0; i < 3; i++)
		totals_let_go(t, &sum, at, true);
	assert_false(hold_and_add(t, &one, 1, &sum, &at));
	stored.pins = 3;
	tell(t, &stored);
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	assert_int_equal(sum.pins, 4);
	totals_free(t);
}

static void who_holds_and_adds_nothing_changes_nothing(void **state)
{
	struct totals *t = totals_new();
	struct owner_total one = of("a", 1), two = of("a", 2), stored = of("a", 5), sum;
	int64_t at;

	(void)state;
	tell(t, &stored);
	assert_true(totals_hold(t, &one));
	assert_true(hold_and_add(t, &two, 1, &sum, &at));
	assert_int_equal(sum.pins, 7);
	totals_let_go(t, &one, 0, false);
	totals_let_go(t, &two, at, true);
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	assert_int_equal(sum.pins, 8);
	assert_int_equal(sum.bytes, 80);
	totals_free(t);
}

static void a_write_includes_the_rows_that_may_not_be_stored(void **state)
{
	struct totals *t = totals_new();
	struct owner_total one = of("a", 1), move[] = { of("a", -1), of("a", 1) }, sum;
	struct totals_write moved, next;
	int64_t at;

	(void)state;
	move[1].status = 2;
	tell(t, &one);
	assert_true(totals_hold(t, &one));
	moved = totals_add(t, move, 2, 1);
	assert_true(totals_hold(t, &one));
	next = totals_add(t, &one, 1, 1);
	assert_int_equal(next.n, 2);
	assert_int_equal(next.rows[0].pins + next.rows[1].pins, 2);
	totals_let_go(t, &one, next.at, false);
	totals_let_go(t, &one, moved.at, false);

	/* Neither write has landed yet, but each still may. */
	tell(t, &one);
	assert_true(totals_hold(t, &one));
	next = totals_add(t, &one, 1, 1);
	assert_int_equal(next.n, 2);
	assert_int_equal(next.rows[0].pins, 2);
	assert_int_equal(next.rows[1].pins, 0);
	totals_let_go(t, &one, next.at, true);
	assert_true(hold_and_add(t, &one, 1, &sum, &at));
	totals_free(t);
}

static void owners_are_forgotten_when_they_are_many(void **state)
{
	struct totals *t = totals_new();
	struct owner_total busy = of("busy", 1), sum;
	int64_t at;

	(void)state;
	tell(t, &busy);
	assert_true(hold_and_add(t, &busy, 1, &sum, &at));
	for (int i = 0; i < 65536; i++) {
		char name[16];
		struct owner_total stored;

		snprintf(name, sizeof(name), "o%d", i);
		stored = of(name, 1);
		tell(t, &stored);
	}
	assert_true(hold_and_add(t, &busy, 1, &sum, &at));
	assert_int_equal(sum.pins, 3);
	busy = of("o0", 1);
	assert_false(hold_and_add(t, &busy, 1, &sum, &at));
	totals_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_was_written_is_added_to),
		cmocka_unit_test(what_may_not_be_there_is_read_again),
		cmocka_unit_test(who_holds_and_adds_nothing_changes_nothing),
		cmocka_unit_test(a_write_includes_the_rows_that_may_not_be_stored),
		cmocka_unit_test(owners_are_forgotten_when_they_are_many),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
