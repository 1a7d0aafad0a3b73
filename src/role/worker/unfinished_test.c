#include "role/worker/unfinished.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void failed_fetches_give_way_first_and_then_the_largest(void **state UNUSED)
{
	struct unfinished list[] = { { .bytes = 3 },
				     { .bytes = 1, .failure = FAILURE_STALLED },
				     { .bytes = 4 },
				     { .bytes = 2, .failure = FAILURE_NO_SPACE } };
	const uint64_t order[] = { 2, 1, 4, 3 };

	unfinished_sort(list, ARRAY_LEN(list));
	for (size_t i = 0; i < ARRAY_LEN(list); i++)
		assert_int_equal(list[i].bytes, order[i]);
}

static void a_stalled_or_running_fetch_is_never_blamed(void **state UNUSED)
{
	struct unfinished list[] = { { .has_entry = true, .failure = FAILURE_OTHER },
				     { .has_entry = true, .failure = FAILURE_STALLED },
				     { .has_entry = true },
				     { .failure = FAILURE_INVALID } };

	assert_int_equal(unfinished_blame(list, ARRAY_LEN(list)), 1);
	assert_int_equal(list[0].fate, UNFINISHED_UNDECODABLE);
}

static void an_attempt_of_an_earlier_release_may_have_left_blocks(void **state UNUSED)
{
	const struct copy_partial unknown = { 0 }, none = { .state = PARTIAL_NONE };
	const struct copy failed = { .state = COPY_ERROR, .attempts = 1 };

	assert_true(unfinished_may_have_blocks(&failed, unknown));
	assert_false(unfinished_may_have_blocks(&failed, none));
	assert_false(unfinished_may_have_blocks(&(struct copy){ 0 }, unknown));
	assert_true(unfinished_may_have_blocks(&(struct copy){ .size = 1 }, none));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(failed_fetches_give_way_first_and_then_the_largest),
		cmocka_unit_test(a_stalled_or_running_fetch_is_never_blamed),
		cmocka_unit_test(an_attempt_of_an_earlier_release_may_have_left_blocks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
