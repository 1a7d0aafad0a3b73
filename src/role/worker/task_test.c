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

static void a_journal_finds_its_tasks_and_its_cursor_outlives_them(void **state UNUSED)
{
	struct journal j = { .salt = 7 };

	for (unsigned i = 0; i < 1000; i++) {
		struct cid cid = cid_of(i);

		assert_null(journal_find(&j, cid_slice(&cid)));
		journal_add(&j, &cid);
	}
	j.cursor = map_first(&j.tasks);
	for (unsigned i = 0; i < 500; i++) {
		struct cid cid = cid_of(i);

		assert_ptr_equal(journal_find(&j, cid_slice(&cid)), j.cursor);
		assert_memory_equal(&j.cursor->cid, &cid, sizeof(cid));
		journal_remove(&j, j.cursor);
	}
	assert_int_equal(j.tasks.n, 500);
	journal_clear(&j);
	assert_true(j.tasks.n == 0 && !j.cursor);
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
					 .check = CHECK_DAMAGED };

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
		cmocka_unit_test(a_journal_finds_its_tasks_and_its_cursor_outlives_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
