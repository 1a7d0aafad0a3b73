#include "role/worker/task.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static struct cid cid_of(unsigned n)
{
	struct cid cid = { .len = 36 };

	memcpy(cid.bytes, "\x01\x55\x12\x20", 4);
	memcpy(cid.bytes + 4, &n, sizeof(n));
	return cid;
}

static void count(void *ctx, struct task *task UNUSED)
{
	++*(unsigned *)ctx;
}

static void remove_it(void *ctx, struct task *task)
{
	journal_remove(ctx, task);
}

static void a_journal_finds_what_was_added_however_much_it_is(void **state UNUSED)
{
	struct journal j;
	unsigned n = 0;

	journal_init(&j, 7);
	for (unsigned i = 0; i < 1000; i++) {
		struct cid cid = cid_of(i);

		assert_null(journal_find(&j, cid_slice(&cid)));
		journal_add(&j, &cid);
	}
	for (unsigned i = 0; i < 1000; i++) {
		struct cid cid = cid_of(i);
		struct task *t = journal_find(&j, cid_slice(&cid));

		assert_non_null(t);
		assert_memory_equal(&t->cid, &cid, sizeof(cid));
		if (i % 2)
			journal_remove(&j, t);
	}
	assert_int_equal(j.n, 500);
	journal_each(&j, count, &n);
	assert_int_equal(n, 500);
	journal_each(&j, remove_it, &j);
	assert_int_equal(j.n, 0);
	journal_deinit(&j);
}

static void only_a_try_that_reaches_the_blocks_ends_the_wait_for_a_held_copy(void **state UNUSED)
{
	static const struct {
		struct copy copy;
		bool awaits;
	} cases[] = {
		{ { .desired = true }, false },
		{ { .state = COPY_PINNED }, false },
		{ { .desired = true, .state = COPY_PINNED }, true },
		{ { .desired = true, .reason = REASON_LOST }, true },
		{ { .desired = true, .size = 1 }, true },
		{ { .desired = true, .size = 1, .attempts = 1, .failure = FAILURE_STALLED },
		  false },
		{ { .desired = true, .size = 1, .attempts = 1, .failure = FAILURE_DENIED }, false },
		{ { .desired = true, .size = 1, .attempts = 9, .failure = FAILURE_NO_SPACE },
		  true },
		{ { .desired = true, .size = 1, .attempts = 4, .failure = FAILURE_UNREACHABLE },
		  true },
		{ { .desired = true, .size = 1, .attempts = 5, .failure = FAILURE_UNREACHABLE },
		  false },
	};
	const struct copy known_lost = { .desired = true,
					 .size = 1,
					 .attempts = 2,
					 .failure = FAILURE_NO_SPACE,
					 .error = SLICE_LIT("damaged: block b is missing") };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (copy_awaits_repin(&cases[i].copy) != cases[i].awaits)
			fail_msg("case %zu", i);
	assert_false(copy_awaits_repin(&known_lost));
}

static void a_long_error_keeps_its_end(void **state UNUSED)
{
	char head[TASK_ERROR_MAX + 1] = "", out[TASK_ERROR_MAX + 1];

	task_join_error(out, "damaged; ", "no such file");
	assert_string_equal(out, "damaged; no such file");
	memset(head, 'h', TASK_ERROR_MAX - 10);
	task_join_error(out, head, "open /caf\xc3\xa9/x.jpg");
	assert_string_equal(out + strlen(head), ".../x.jpg");
	memset(head, 'h', TASK_ERROR_MAX);
	task_join_error(out, head, "cause");
	assert_string_equal(out, head);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_long_error_keeps_its_end),
		cmocka_unit_test(only_a_try_that_reaches_the_blocks_ends_the_wait_for_a_held_copy),
		cmocka_unit_test(a_journal_finds_what_was_added_however_much_it_is),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
