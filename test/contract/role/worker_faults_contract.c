/* Errors that nobody foresaw: who is blamed, and what the worker reports (rule R19). */
#include "contract/role/worker_roles.h"

static size_t failing(struct roles *r, const char *job)
{
	const struct job_failures list = jobs_failing(worker_jobs(r->worker), r->mem);
	size_t n = 0;

	for (size_t i = 0; i < list.n; i++)
		n += !list.at[i].is_long && (!job || strcmp(list.at[i].job, job) == 0);
	return n;
}

static uint64_t calls(struct roles *r, enum kubo_kind kind)
{
	return fake_kubo_seen(r->fake, 0)->calls[kind];
}

static void copies_leave_a_node_that_cannot_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	fake_kubo_knobs(r->fake, 0)->broken = "pin/add";
	for (unsigned i = 0; i < 10; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_equal(failing(r, JOB_WRITE), 1);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), 10);
	fake_kubo_knobs(r->fake, 0)->broken = NULL;
	roles_run(r, US_PER_MIN);
	assert_int_equal(failing(r, NULL), 0);
	assert_false(node_cannot_write(r->worker->nodes[0]));
}

/* The worker's own calls prompt the tests of the pin commands, and a server's calls those of all. */
static void each_command_that_hangs_is_reported_until_it_answers(void **state UNUSED)
{
	for (enum self_test test = 0; test < SELF_TESTS; test++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });

		*fake_kubo_knobs(r->fake, 0) =
			(struct fake_kubo_knobs){ .broken = self_test_name(test),
						  .broken_hangs = true };
		for (unsigned i = 0; i < 10; i++)
			roles_pin(r, "ada", i, NULL);
		if (test != TEST_PIN_LS && test != TEST_PIN_ADD)
			assert_false(worker_note_silence(r->worker, PEER, test));
		roles_run(r, 10 * US_PER_MIN);
		if (!worker_note_silence(r->worker, PEER, test) || failing(r, NULL) == 0)
			fail_msg("%s", self_test_name(test));
		if (TEST_BIT(test) & TESTS_FOR_COPIES & ~TEST_BIT(TEST_BLOCK_PUT))
			assert_int_equal(
				fake_kubo_n_pins(r->fake, 1) + fake_kubo_n_pins(r->fake, 2), 10);
		fake_kubo_knobs(r->fake, 0)->broken = NULL;
		roles_run(r, 10 * US_PER_MIN);
		assert_int_equal(failing(r, NULL), 0);
	}
}

static void silence_about_one_cid_or_on_a_slow_node_marks_no_node(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	*fake_kubo_knobs(r->fake, 0) = (struct fake_kubo_knobs){ .broken = "pin/add",
								 .broken_for = roles_text(r, 0),
								 .broken_hangs = true,
								 .latency_us = US_PER_S };
	roles_pin(r, "ada", 0, NULL);
	for (int minute = 0; minute < 60; minute++) {
		assert_false(worker_note_silence(r->worker, PEER, TEST_CAT));
		roles_run(r, US_PER_MIN);
		assert_int_equal(failing(r, NULL), 0);
	}
	assert_int_not_equal(calls(r, KUBO_SELF_TEST), 0);
}

static void collect_for(struct roles *r, int64_t quiet_us, int64_t reported_us)
{
	*fake_kubo_knobs(r->fake, 0) =
		(struct fake_kubo_knobs){ .broken = "repo/gc", .broken_hangs = true };
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, quiet_us);
	assert_int_equal(failing(r, NULL), 0);
	assert_int_equal(jobs_failing(worker_jobs(r->worker), r->mem).n, quiet_us > JOB_LONG_US);
	roles_run(r, reported_us);
	assert_int_equal(failing(r, JOB_COMMAND), 1);
	fake_kubo_knobs(r->fake, 0)->broken = NULL;
	roles_run(r, US_PER_MIN);
	assert_int_equal(failing(r, NULL), 0);
	assert_false(r->worker->nodes[0]->gc.failed);
}

static void
a_silent_collection_is_reported_after_15_minutes_and_three_times_the_last(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	collect_for(r, 14 * US_PER_MIN, 6 * US_PER_MIN);
	collect_for(r, 59 * US_PER_MIN, 3 * US_PER_MIN);
}

static void a_tenants_cid_marks_no_node(void **state UNUSED)
{
	static const char *const commands[] = { "pin/add", "pin/ls" };

	for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
		struct ulid id;

		*fake_kubo_knobs(r->fake, 0) =
			(struct fake_kubo_knobs){ .broken = commands[i],
						  .broken_for = roles_text(r, 0) };
		id = roles_pin(r, "ada", 0, NULL);
		roles_run(r, 5 * r->worker_policy.report_us);
		assert_in_range(calls(r, KUBO_SELF_TEST), 1, 3);
		roles_unpin(r, "ada", id);
		roles_run(r, 30 * US_PER_MIN);
		assert_int_equal(failing(r, NULL), 0);
	}
}

static void a_disk_with_new_space_must_also_take_a_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct worker_loan loan;

	fake_kubo_knobs(r->fake, 0)->disk_full = true;
	worker_note_disk_full(r->worker, PEER);
	roles_run(r, US_PER_S);
	*fake_kubo_knobs(r->fake, 0) = (struct fake_kubo_knobs){ .broken = "pin/add" };
	for (unsigned i = 0; i < 60; i++) {
		roles_run(r, US_PER_S);
		assert_false(worker_lend(r->worker, PEER, &loan));
	}
	assert_false(r->worker->nodes[0]->disk_full);
	assert_int_equal(failing(r, JOB_WRITE), 1);
}

static void one_good_unpin_does_not_clear_a_stuck_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct ulid stuck = roles_pin(r, "ada", 0, NULL), good = roles_pin(r, "ada", 1, NULL);

	roles_run(r, US_PER_S);
	*fake_kubo_knobs(r->fake, 0) =
		(struct fake_kubo_knobs){ .broken = "pin/rm", .broken_for = roles_text(r, 0) };
	roles_unpin(r, "ada", stuck);
	roles_run(r, 10 * US_PER_MIN);
	roles_unpin(r, "ada", good);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	assert_int_equal(failing(r, JOB_UNPIN), 1);
	roles_pin(r, "ada", 0, NULL);
	roles_run(r, US_PER_S);
	assert_int_equal(failing(r, NULL), 0);
}

static void a_failed_deletion_backs_off(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	roles_pin(r, "ada", 0,
		  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	roles_run(r, US_PER_S);
	fake_kubo_knobs(r->fake, 0)->broken = "repo/verify";
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_CORRUPT);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_H);
	assert_int_equal(failing(r, JOB_DROP), 1);
	assert_in_range(calls(r, KUBO_REPO_VERIFY), 2, 12);
	fake_kubo_knobs(r->fake, 0)->broken = NULL;
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_MIN);
	assert_int_equal(failing(r, NULL), 0);
	assert_true(fake_kubo_has(r->fake, 0, roles_text(r, 0)));
}

static void a_repository_that_shrinks_is_checked(void **state UNUSED)
{
	/* The lost claim would start a check too. */
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .claim_us = US_PER_H });
	uint64_t listings;

	fake_kubo_content(r->fake, roles_text(r, 0), 1 << 20, 4);
	fake_kubo_fetch(r->fake, 0, NULL, US_PER_S);
	roles_pin(r, "ada", 0, NULL);
	roles_run(r, 20 * US_PER_S);
	fake_kubo_lose_repo(r->fake, 0);
	roles_run(r, 30 * US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));

	listings = calls(r, KUBO_PIN_LIST);
	fake_kubo_lose_repo(r->fake, 0);
	roles_run(r, r->worker_policy.compare_us / 30);
	assert_int_equal(calls(r, KUBO_PIN_LIST), listings);
	roles_run(r, r->worker_policy.compare_us / 12);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));
}

static void failures_outlast_a_restart_of_the_worker(void **state UNUSED)
{
	static const struct {
		const char *command, *job;
	} cases[] = {
		{ .command = "pin/add", .job = JOB_WRITE },
		{ .command = "pin/rm", .job = JOB_UNPIN },
		{ .command = "repo/gc", .job = JOB_COLLECTION },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
		struct ulid id;

		fake_kubo_knobs(r->fake, 0)->broken = cases[i].command;
		id = roles_pin(r, "ada", 0, NULL);
		roles_run(r, US_PER_MIN);
		roles_unpin(r, "ada", id);
		assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
		roles_run(r, US_PER_H);
		roles_restart_worker(r);
		roles_run(r, US_PER_S);
		assert_int_equal(failing(r, cases[i].job), 1);

		roles_run(r, CLAIM_CRASH_INTERVALS * r->worker_policy.claim_us);
		fake_kubo_knobs(r->fake, 0)->broken = NULL;
		assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ 0 }));
		roles_run(r, US_PER_S);
		assert_int_equal(failing(r, JOB_UNPIN), 0);
		assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
		roles_run(r, US_PER_MIN);
		roles_restart_worker(r);
		roles_run(r, US_PER_S);
		assert_int_equal(failing(r, NULL), 0);
	}
}

static void a_test_without_a_result_blames_no_input(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	for (int refuses = 1; refuses >= 0; refuses--) {
		uint64_t question = 0;

		fake_kubo_knobs(r->fake, 0)->refuse = refuses;
		assert_int_equal(worker_blame(r->worker, PEER, TEST_CAT, &question), BLAME_PENDING);
		roles_run(r, 100 * US_PER_MS);
		assert_int_equal(worker_blame(r->worker, PEER, TEST_CAT, &question),
				 refuses ? BLAME_NODE : BLAME_INPUT);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(copies_leave_a_node_that_cannot_pin),
		cmocka_unit_test(a_tenants_cid_marks_no_node),
		cmocka_unit_test(each_command_that_hangs_is_reported_until_it_answers),
		cmocka_unit_test(silence_about_one_cid_or_on_a_slow_node_marks_no_node),
		cmocka_unit_test(
			a_silent_collection_is_reported_after_15_minutes_and_three_times_the_last),
		cmocka_unit_test(a_disk_with_new_space_must_also_take_a_pin),
		cmocka_unit_test(one_good_unpin_does_not_clear_a_stuck_one),
		cmocka_unit_test(a_failed_deletion_backs_off),
		cmocka_unit_test(a_repository_that_shrinks_is_checked),
		cmocka_unit_test(failures_outlast_a_restart_of_the_worker),
		cmocka_unit_test(a_test_without_a_result_blames_no_input),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
