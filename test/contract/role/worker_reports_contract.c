/* When a fetch is reported as running.  Each report is a change in the store. */
#include "contract/role/worker_roles.h"

struct waiting {
	int64_t wait_us, fetch_us;
	bool embedded;
};

/* Both CIDs make progress for as long as their fetches last. */
static struct roles *start_with_one_slot(struct waiting w)
{
	struct roles *r = start(&(struct roles_options){
		.nodes = 1, .max_fetches = 1, .patience_us = US_PER_H, .embedded = w.embedded });

	fake_kubo_content(r->fake, roles_text(r, 1), 1000000, 1000);
	fake_kubo_content(r->fake, roles_text(r, 2), 1000000, 1000);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), w.wait_us);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 2), w.fetch_us);
	return r;
}

/* Returns when the fetch of CID 2 starts, after its wait in the queue.  *id is its pin. */
static struct roles *start_after_wait(struct waiting w, struct ulid *id)
{
	struct roles *r = start_with_one_slot(w);

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 500 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNING);
	*id = roles_pin(r, "ada", 2, NULL);
	roles_run(r, w.wait_us - 400 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_QUEUED);
	return r;
}

static const struct waiting long_in_both = { .wait_us = 2 * US_PER_MIN,
					     .fetch_us = 115 * US_PER_S };

static bool shows_fetch(struct roles *r)
{
	struct kubo_progress progress;

	return worker_progress(r->worker, PEER, roles_cid(r, 2), &progress);
}

static void expect_one_report(struct roles *r)
{
	const uint64_t before = r->reports;

	roles_run(r, 5 * US_PER_S);
	assert_true(shows_fetch(r));
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNED);
	assert_int_equal(r->reports - before, 1);
}

static void a_fetch_after_a_long_wait_is_shown_at_once_and_reported_once(void **state UNUSED)
{
	struct ulid id;
	CLEANUP(roles_free) struct roles *r = start_after_wait(long_in_both, &id);

	expect_one_report(r);
}

static void the_wait_before_a_restart_of_the_worker_counts(void **state UNUSED)
{
	struct ulid id;
	CLEANUP(roles_free) struct roles *r = start_after_wait(long_in_both, &id);

	roles_restart_worker(r);
	expect_one_report(r);
}

static void a_removal_ends_a_fetch_that_was_not_reported(void **state UNUSED)
{
	struct ulid id;
	CLEANUP(roles_free) struct roles *r = start_after_wait(long_in_both, &id);

	roles_run(r, US_PER_MIN);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_S);
	assert_false(shows_fetch(r));
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_UNPINNED);
}

static void expect_pinning_within(struct waiting w, int64_t clock_jump_us, int64_t within_us)
{
	struct ulid id;
	CLEANUP(roles_free) struct roles *r = start_after_wait(w, &id);

	r->ahead += clock_jump_us;
	roles_run(r, within_us);
	assert_int_equal(status(r, id), STATUS_PINNING);
}

static void a_fetch_after_a_short_wait_is_reported_at_once_by_any_clock(void **state UNUSED)
{
	const struct waiting w = { .wait_us = 9 * US_PER_S, .fetch_us = US_PER_MIN };

	expect_pinning_within(w, 0, US_PER_S);
	expect_pinning_within(w, US_PER_H, US_PER_S);
}

static void an_embedded_store_gets_the_report_at_once(void **state UNUSED)
{
	const struct waiting w = { .wait_us = US_PER_MIN,
				   .fetch_us = US_PER_MIN,
				   .embedded = true };

	expect_pinning_within(w, 0, US_PER_S);
}

static void a_fetch_is_reported_within_two_minutes_by_any_clock(void **state UNUSED)
{
	const struct waiting w = { .wait_us = 10 * US_PER_MIN, .fetch_us = 5 * US_PER_MIN };

	expect_pinning_within(w, 0, 2 * US_PER_MIN);
	expect_pinning_within(w, -US_PER_H, 2 * US_PER_MIN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_fetch_after_a_long_wait_is_shown_at_once_and_reported_once),
		cmocka_unit_test(the_wait_before_a_restart_of_the_worker_counts),
		cmocka_unit_test(a_removal_ends_a_fetch_that_was_not_reported),
		cmocka_unit_test(a_fetch_after_a_short_wait_is_reported_at_once_by_any_clock),
		cmocka_unit_test(an_embedded_store_gets_the_report_at_once),
		cmocka_unit_test(a_fetch_is_reported_within_two_minutes_by_any_clock),
	};
	return cmocka_run_group_tests_name("role/worker_reports", tests, NULL, NULL);
}
