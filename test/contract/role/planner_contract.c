/* What the planner promises of the wake rows that it reads. */
#include "contract/role/reconciler_roles.h"

enum { ROWS = 100, BATCH = 4 };

/* Looks that are due `after_us` from now, at CIDs that nobody wants. */
static void add_looks(struct roles *r, int64_t after_us)
{
	struct wake rows[ROWS];
	struct err err;

	for (unsigned i = 0; i < ROWS; i++)
		rows[i] = (struct wake){ .due_at = r->now + after_us,
					 .cid = roles_cid(r, i),
					 .cause = WAKE_RECHECK };
	assert_true(store_wake(r->store, rows, ROWS, &err));
}

static size_t looks_left(struct roles *r)
{
	struct wake *rows;
	struct err err;
	size_t n;

	assert_true(store_wakes(r->store, 0, r->now + US_PER_DAY, NULL, 2 * ROWS, r->mem, &rows, &n,
				&err));
	return n;
}

static void steps(struct roles *r, unsigned n)
{
	struct err err;
	int64_t due;

	while (n-- > 0)
		assert_true(planner_step(r->planner, &due, &err));
}

/* Each row that was taken leaves a mark, which who begins at the first has to pass again. */
static void many_rows_that_are_due_are_read_in_one_go(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = BATCH });

	roles_run(r, 10 * US_PER_S);
	add_looks(r, US_PER_S);
	r->now += 2 * US_PER_MIN;
	r->failing.wakes_from_first = 0;
	steps(r, ROWS / BATCH + 1);
	assert_int_equal(r->failing.wakes_from_first, 1);
	assert_int_equal(looks_left(r), 0);
}

/* Who wrote them has a clock that is behind. */
static void rows_from_before_the_last_look_are_found_within_a_minute(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });

	roles_run(r, 2 * US_PER_MIN);
	add_looks(r, -US_PER_MIN);
	roles_run(r, US_PER_MIN + 10 * US_PER_S);
	assert_int_equal(looks_left(r), 0);
}

static void rows_whose_look_failed_are_read_again(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = BATCH });
	struct err err;
	int64_t due;

	roles_run(r, 10 * US_PER_S);
	add_looks(r, US_PER_S);
	r->now += 2 * US_PER_MIN;
	steps(r, 2);
	r->failing.no_room = true;
	assert_false(planner_step(r->planner, &due, &err));
	r->failing.no_room = false;
	steps(r, ROWS / BATCH);
	assert_int_equal(looks_left(r), BATCH);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(looks_left(r), 0);
}

/* As many become due as it takes, so it never reads the last one. */
static void a_backlog_without_end_hides_no_old_rows(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = BATCH });
	struct wake old = { .cid = roles_cid(r, ROWS), .cause = WAKE_RECHECK }, *rows;
	struct err err;
	size_t n;

	roles_run(r, 10 * US_PER_S);
	add_looks(r, 0);
	steps(r, 2);
	old.due_at = r->now - US_PER_MIN;
	assert_true(store_wake(r->store, &old, 1, &err));
	for (unsigned i = 0; i < 70; i++) {
		r->now += US_PER_S;
		add_looks(r, 0);
		steps(r, 1);
	}
	assert_true(store_wakes(r->store, 0, old.due_at, NULL, 1, r->mem, &rows, &n, &err));
	assert_int_equal(n, 0);
}

/* They are met before they are due, and the rows behind them take a while. */
static void rows_that_become_due_while_lost_messages_are_made_good_are_not_late(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = BATCH });

	add_looks(r, 20 * US_PER_S);
	steps(r, ROWS / BATCH);
	r->now += 40 * US_PER_S;
	steps(r, ROWS / BATCH + 2);
	r->now += 5 * US_PER_S;
	steps(r, ROWS / BATCH + 1);
	assert_int_equal(looks_left(r), 0);
}

static uint64_t owned(void *shards)
{
	return *(uint64_t *)shards;
}

static size_t looks_left_in(struct roles *r, uint64_t shards)
{
	struct wake *rows;
	struct err err;
	size_t n;

	assert_true(store_shard_wakes(r->store, shards, 0, r->now + US_PER_DAY, NULL, 2 * ROWS,
				      r->mem, &rows, &n, &err));
	return n;
}

static void only_owned_shards_are_read_and_gained_ones_at_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	uint64_t shards = UINT32_MAX;
	size_t others;

	planner_free(r->planner);
	r->planner = planner_new(&(struct planner_options){ .replan = roles_replan(r),
							    .poll_us = US_PER_S,
							    .batch_max = BATCH,
							    .shards = { owned, &shards } });
	add_looks(r, -US_PER_H);
	others = looks_left_in(r, ~shards);
	assert_in_range(others, 1, ROWS - 1);
	steps(r, ROWS);
	assert_int_equal(looks_left_in(r, shards), 0);
	assert_int_equal(looks_left(r), others);
	shards = SHARDS_ALL;
	steps(r, ROWS);
	assert_int_equal(looks_left(r), 0);
}

static void a_restart_begins_at_the_cursor_and_still_finds_older_rows(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });

	failing_store_use_cursors(&r->failing);
	roles_run(r, 3 * US_PER_MIN);
	r->failing.wakes_from_first = 0;
	add_looks(r, -US_PER_H);
	roles_restart_planner(r);
	roles_run(r, 70 * US_PER_S);
	assert_int_equal(r->failing.wakes_from_first, 0);
	assert_int_equal(looks_left(r), 0);
}

static void messages_are_handled_while_the_queue_cannot_be_read(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });

	roles_run(r, 10 * US_PER_S);
	r->failing.wakes_time_out = true;
	add_looks(r, 0);
	r->now += 10 * US_PER_S;
	roles_pin(r, "ada", ROWS, NULL);
	steps(r, 1);
	assert_true(roles_copy(r, ROWS, 1).desired);
	r->failing.wakes_time_out = false;
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(looks_left(r), 0);
}

/* The longest time that rows without a hint wait for an idle planner on a cluster. */
static int64_t longest_wait_when_idle(bool default_poll)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	int64_t longest = 0;

	failing_store_use_cursors(&r->failing);
	planner_free(r->planner);
	r->planner = planner_new(&(struct planner_options){ .replan = roles_replan(r),
							    .poll_us = US_PER_S,
							    .polls_less_when_idle = default_poll,
							    .batch_max = ROWS });
	for (int64_t phase = 0; phase < 20 * US_PER_S; phase += US_PER_S) {
		int64_t waited = 0;

		roles_run(r, US_PER_MIN + phase);
		add_looks(r, 0);
		for (; looks_left(r) > 0 && waited < US_PER_MIN; waited += 500 * US_PER_MS)
			roles_run(r, 500 * US_PER_MS);
		longest = waited > longest ? waited : longest;
	}
	return longest;
}

static void an_idle_planner_finds_rows_of_other_writers_within_10_seconds(void **state UNUSED)
{
	assert_in_range(longest_wait_when_idle(true), 5 * US_PER_S, 10 * US_PER_S);
}

static void an_idle_planner_obeys_an_explicit_poll_interval(void **state UNUSED)
{
	assert_in_range(longest_wait_when_idle(false), 0, US_PER_S);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_idle_planner_finds_rows_of_other_writers_within_10_seconds),
		cmocka_unit_test(an_idle_planner_obeys_an_explicit_poll_interval),
		cmocka_unit_test(only_owned_shards_are_read_and_gained_ones_at_once),
		cmocka_unit_test(a_restart_begins_at_the_cursor_and_still_finds_older_rows),
		cmocka_unit_test(messages_are_handled_while_the_queue_cannot_be_read),
		cmocka_unit_test(many_rows_that_are_due_are_read_in_one_go),
		cmocka_unit_test(rows_from_before_the_last_look_are_found_within_a_minute),
		cmocka_unit_test(rows_whose_look_failed_are_read_again),
		cmocka_unit_test(a_backlog_without_end_hides_no_old_rows),
		cmocka_unit_test(
			rows_that_become_due_while_lost_messages_are_made_good_are_not_late),
	};

	return cmocka_run_group_tests_name("role/planner", tests, NULL, NULL);
}
