#include "server/failure_tally.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/attr.h"

static uint64_t note(struct failure_tally *t, uint32_t peer_no, uint64_t failed,
		     enum tally_mode mode)
{
	failure_tally_note(t, (struct failure_count){ peer_no, failed }, mode);
	return t->total;
}

static void a_restarted_worker_does_not_lower_the_total(void **state UNUSED)
{
	struct failure_tally t = { 0 };

	assert_int_equal(note(&t, 5, 3, TALLY_ALL), 3);
	assert_int_equal(note(&t, 2, 10, TALLY_ALL), 13);
	assert_int_equal(note(&t, 9, 1, TALLY_ALL), 14);
	assert_int_equal(note(&t, 5, 3, TALLY_ALL), 14);
	assert_int_equal(note(&t, 2, 4, TALLY_ALL), 18);
	assert_int_equal(note(&t, 9, 2, TALLY_ALL), 19);
	failure_tally_free(&t);
}

static void a_server_that_takes_over_counts_only_new_failures(void **state UNUSED)
{
	struct failure_tally t = { 0 };

	assert_int_equal(note(&t, 1, 100, TALLY_FOLLOW), 0);
	assert_int_equal(note(&t, 1, 120, TALLY_FOLLOW), 0);
	assert_int_equal(note(&t, 1, 121, TALLY_ALL), 1);
	assert_int_equal(note(&t, 2, 50, TALLY_STARTING), 1);
	assert_int_equal(note(&t, 2, 52, TALLY_STARTING), 3);
	failure_tally_free(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restarted_worker_does_not_lower_the_total),
		cmocka_unit_test(a_server_that_takes_over_counts_only_new_failures),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
