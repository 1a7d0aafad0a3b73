/* When a fetch is reported as running.  Each report is a change in the store. */
#include "contract/role/worker_roles.h"

/* Returns when the fetch of CID 2 starts, after `wait_us` in the queue. */
static struct roles *start_after_wait(int64_t wait_us, int64_t fetch_us)
{
	struct roles *r = start(
		&(struct roles_options){ .nodes = 1, .max_fetches = 1, .patience_us = US_PER_H });

	fake_kubo_content(r->fake, roles_text(r, 1), 1000000, 1000);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), wait_us);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 2), fetch_us);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 500 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNING);
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, wait_us - 400 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_QUEUED);
	return r;
}

static void a_short_fetch_after_a_long_wait_is_reported_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_after_wait(2 * US_PER_MIN, 10 * US_PER_S);
	const uint64_t before = r->reports;

	roles_run(r, 11 * US_PER_S);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNED);
	assert_int_equal(r->reports - before, 1);
}

static void a_fetch_after_a_short_wait_is_reported_soon(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_after_wait(4 * US_PER_S, 20 * US_PER_S);

	roles_run(r, US_PER_S);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNING);
}

static void a_fetch_is_reported_within_15_seconds_after_any_wait(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_after_wait(10 * US_PER_MIN, 20 * US_PER_S);

	roles_run(r, 15 * US_PER_S);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_short_fetch_after_a_long_wait_is_reported_once),
		cmocka_unit_test(a_fetch_after_a_short_wait_is_reported_soon),
		cmocka_unit_test(a_fetch_is_reported_within_15_seconds_after_any_wait),
	};
	return cmocka_run_group_tests_name("role/worker_reports", tests, NULL, NULL);
}
