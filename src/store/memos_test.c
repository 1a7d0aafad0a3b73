#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/memos.h"

static void put(struct memos *memos, const char *cid, bool owed, int64_t until_us)
{
	const struct copy copies[] = { { .peer_no = 1, .gen = 7 }, { .peer_no = 2, .gen = 7 } };
	const struct memo memo = {
		.view = { .cid = slice_str(cid), .copies = copies, .n_copies = 2 },
		.derived = { .cid = slice_str(cid), .copies = copies, .n_copies = 1 },
		.owed = owed,
		.until_us = until_us,
	};

	memos_put(memos, &memo);
}

static void a_memo_is_taken_once_and_replaces_the_one_before(void **state UNUSED)
{
	CLEANUP(memos_free) struct memos *memos = memos_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct memo *memo;

	put(memos, "a", false, 1);
	put(memos, "a", true, 2);
	put(memos, "b", false, 3);
	assert_int_equal(memos_count(memos), 2);
	memo = memos_take(memos, 0, SLICE_LIT("a"), mem);
	assert_int_equal(memo->until_us, 2);
	assert_int_equal(memo->view.copies[1].peer_no, 2);
	assert_int_equal(memo->derived.n_copies, 1);
	assert_null(memos_take(memos, 0, SLICE_LIT("a"), mem));
	assert_int_equal(memos_take(memos, 0, SLICE_LIT("b"), mem)->derived.n_copies, 2);
}

static void owed_rows_stay_due_until_they_are_taken(void **state UNUSED)
{
	CLEANUP(memos_free) struct memos *memos = memos_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct deferred_work due;

	put(memos, "a", true, US_PER_S);
	put(memos, "b", true, US_PER_S);
	put(memos, "unused", false, US_PER_S);
	put(memos, "later", true, US_PER_MIN);
	due = memos_due(memos, SHARDS_ALL, US_PER_S - 1, 1, mem);
	assert_int_equal(due.cids.n, 0);
	assert_int_equal(due.next_us, US_PER_S);

	due = memos_due(memos, SHARDS_ALL, due.next_us, 1, mem);
	assert_int_equal(due.cids.n, 1);
	assert_int_equal(due.n_spent, 0);
	assert_int_equal(due.next_us, US_PER_S); /* one more is waiting */
	assert_int_equal(memos_count(memos), 3);
	assert_non_null(memos_take(memos, 0, due.cids.at[0], mem));

	due = memos_due(memos, SHARDS_ALL, due.next_us, 9, mem);
	assert_int_equal(due.cids.n, 1);
	due = memos_due(memos, SHARDS_ALL, due.next_us, 9, mem);
	assert_int_equal(due.cids.n, 1);
	assert_non_null(memos_take(memos, 0, due.cids.at[0], mem));
	due = memos_due(memos, SHARDS_ALL, due.next_us, 9, mem);
	assert_int_equal(due.cids.n, 0);
	assert_int_equal(due.next_us, US_PER_MIN);
}

static void only_the_given_shards_are_scanned(void **state UNUSED)
{
	CLEANUP(memos_free) struct memos *memos = memos_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct memo other = {
		.shard = 5, .view.cid = SLICE_LIT("other"), .owed = true, .until_us = 1
	};
	struct deferred_work due;

	put(memos, "later", true, US_PER_MIN);
	memos_put(memos, &other);
	due = memos_due(memos, 1, US_PER_S, 9, mem);
	assert_int_equal(due.cids.n, 0);
	assert_int_equal(due.next_us, US_PER_MIN);
	due = memos_due(memos, 1 << 5, US_PER_S, 9, mem);
	assert_int_equal(due.cids.n, 1);
	assert_non_null(memos_take(memos, 5, due.cids.at[0], mem));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_memo_is_taken_once_and_replaces_the_one_before),
		cmocka_unit_test(owed_rows_stay_due_until_they_are_taken),
		cmocka_unit_test(only_the_given_shards_are_scanned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
