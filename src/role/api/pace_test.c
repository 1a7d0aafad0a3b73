#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "role/api/pace.h"

#define IMPORTER SLICE_LIT("importer")
#define OTHER    SLICE_LIT("other")

static void count_wake(void *token)
{
	++*(int *)token;
}

static void set_behind(struct pace *pace, unsigned source, bool behind, int64_t now_us)
{
	struct slice owner = IMPORTER;

	pace_set_behind(pace, source, (struct slice_list){ .at = &owner, .n = behind }, now_us);
}

static void only_the_causes_of_a_backlog_are_behind(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct map by_owner = { 0 };
	struct slice_list behind;

	*(size_t *)map_ensure(&by_owner, IMPORTER, sizeof(size_t)) = 500;
	*(size_t *)map_ensure(&by_owner, OTHER, sizeof(size_t)) = 10;
	*(size_t *)map_ensure(&by_owner, SLICE_LIT(""), sizeof(size_t)) = 490;
	assert_int_equal(pace_owners_behind(&by_owner, 1000, 1001, mem).n, 0);
	behind = pace_owners_behind(&by_owner, 1000, 1000, mem);
	assert_int_equal(behind.n, 1);
	assert_true(slice_eq(behind.at[0], IMPORTER));
	map_free(&by_owner);
}

static void many_equal_owners_are_all_behind(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct map by_owner = { 0 };

	for (unsigned i = 0; i < 500; i++)
		*(size_t *)map_ensure(&by_owner, MAP_KEY(i), sizeof(size_t)) = 2;
	assert_int_equal(pace_owners_behind(&by_owner, 1000, 1000, mem).n, 500);
	map_free(&by_owner);
}

static void an_owner_waits_until_no_server_is_behind(void **state UNUSED)
{
	struct pace *pace = pace_new(8, count_wake);
	struct pace_turn slow, fast;
	int woken = 0;
	void *token;

	set_behind(pace, PACE_HERE, true, 0);
	set_behind(pace, 3, true, 0);
	assert_false(pace_enter(pace, &slow, IMPORTER, 0));
	assert_true(pace_enter(pace, &fast, OTHER, 0));
	pace_watch(pace, &slow, &woken);
	set_behind(pace, PACE_HERE, false, 1);
	assert_int_equal(woken, 0);
	set_behind(pace, 3, false, 2);
	assert_int_equal(woken, 1);
	assert_true(pace_poll(pace, &slow, PACE_IN_TURN, 2, &token));
	assert_null(token);
	pace_leave(pace, &slow, 3);
	pace_leave(pace, &fast, 3);
	pace_free(pace);
}

static void the_list_of_a_silent_server_expires(void **state UNUSED)
{
	struct pace *pace = pace_new(8, count_wake);
	struct pace_turn turn;
	int woken = 0;
	void *token;

	set_behind(pace, 3, true, 0);
	assert_false(pace_enter(pace, &turn, IMPORTER, 0));
	pace_watch(pace, &turn, &woken);
	assert_false(pace_poll(pace, &turn, PACE_IN_TURN, PACE_VALID_US - 1, &token));
	assert_ptr_equal(token, &woken);
	assert_true(pace_poll(pace, &turn, PACE_IN_TURN, PACE_VALID_US, &token));
	pace_leave(pace, &turn, PACE_VALID_US);
	pace_free(pace);
}

static void calls_beyond_the_share_start_in_order(void **state UNUSED)
{
	struct pace *pace = pace_new(1, count_wake);
	struct pace_turn turns[4];
	int woken[4] = { 0 };
	void *token;

	for (int i = 0; i < 4; i++)
		assert_int_equal(pace_enter(pace, &turns[i], IMPORTER, 0), i == 0);
	pace_watch(pace, &turns[2], &woken[2]);
	pace_leave(pace, &turns[0], 0);
	pace_watch(pace, &turns[1], &woken[1]); /* its turn came before it watched */
	assert_int_equal(woken[1], 1);
	assert_true(pace_poll(pace, &turns[3], PACE_AT_ONCE, 0, &token));
	pace_leave(pace, &turns[1], 0);
	assert_int_equal(woken[2], 0);
	pace_leave(pace, &turns[3], 0);
	assert_int_equal(woken[2], 1);
	pace_leave(pace, &turns[2], 0);
	pace_free(pace);
}

static void overdue_calls_pass_a_backlog_but_keep_to_the_share(void **state UNUSED)
{
	struct pace *pace = pace_new(1, count_wake);
	struct pace_turn turns[3];
	int woken[3] = { 0 };
	void *token;

	set_behind(pace, PACE_HERE, true, 0);
	for (int i = 0; i < 3; i++)
		assert_false(pace_enter(pace, &turns[i], IMPORTER, 0));
	assert_true(pace_poll(pace, &turns[0], PACE_OVERDUE, 0, &token));
	assert_false(pace_poll(pace, &turns[1], PACE_OVERDUE, 0, &token));
	for (int i = 1; i < 3; i++)
		pace_watch(pace, &turns[i], &woken[i]);
	pace_leave(pace, &turns[0], 0);
	assert_int_equal(woken[1], 1);
	pace_leave(pace, &turns[1], 0);
	assert_int_equal(woken[2], 0);
	set_behind(pace, PACE_HERE, false, 0);
	pace_leave(pace, &turns[2], 0);
	pace_free(pace);
}

static void the_share_is_smaller_while_another_owner_is_active(void **state UNUSED)
{
	struct pace *pace = pace_new(3, count_wake);
	struct pace_turn turns[4], other;
	int woken = 0;

	for (int i = 0; i < 4; i++)
		assert_int_equal(pace_enter(pace, &turns[i], IMPORTER, 0), i < 3);
	pace_watch(pace, &turns[3], &woken);
	assert_true(pace_enter(pace, &other, OTHER, 1));
	pace_leave(pace, &other, 1);
	pace_leave(pace, &turns[0], PACE_SHARED_US);
	assert_int_equal(woken, 0);
	pace_set_behind(pace, PACE_HERE, (struct slice_list){ 0 }, PACE_SHARED_US + 1);
	assert_int_equal(woken, 1);
	for (int i = 1; i < 4; i++)
		pace_leave(pace, &turns[i], PACE_SHARED_US + 1);
	pace_free(pace);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_causes_of_a_backlog_are_behind),
		cmocka_unit_test(many_equal_owners_are_all_behind),
		cmocka_unit_test(an_owner_waits_until_no_server_is_behind),
		cmocka_unit_test(the_list_of_a_silent_server_expires),
		cmocka_unit_test(overdue_calls_pass_a_backlog_but_keep_to_the_share),
		cmocka_unit_test(the_share_is_smaller_while_another_owner_is_active),
		cmocka_unit_test(calls_beyond_the_share_start_in_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
