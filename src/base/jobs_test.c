#include "base/jobs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

struct fixed_clock {
	struct clock base;
	int64_t now_us;
};

static int64_t read_clock(struct clock *clock)
{
	return ((struct fixed_clock *)clock)->now_us;
}

static size_t count(struct jobs *jobs)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct job_failures list = jobs_failing(jobs, mem);
	size_t n = list.n;

	for (size_t i = 0; i < list.n; i++)
		n += list.at[i].more;
	return n;
}

static void a_subject_fails_from_its_third_failure_in_a_row(void **state UNUSED)
{
	struct fixed_clock clock = { .base.mono_us = read_clock };
	CLEANUP(jobs_free) struct jobs *jobs = jobs_new(&clock.base);
	const struct err failure = { .code = ERR_INTERNAL, .text = "broken" };
	unsigned streaks[2][8] = { 0 };
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 1000; i++) {
		const uint64_t node = rand_below(&rand.base, 2),
			       subject = rand_below(&rand.base, 8);
		const bool ok = rand_below(&rand.base, 8) == 0;
		const struct job_run run = { .job = "job",
					     .peer = (uint32_t)node + 1,
					     .subject = SLICE_OF("aaaaaaaa", subject) };
		size_t expected = 0;

		assert_int_equal(jobs_report(jobs, run, ok, &failure), ok);
		jobs_report(jobs, run, false, &(struct err){ .code = ERR_CANCELED });
		streaks[node][subject] = ok ? 0 : streaks[node][subject] + 1;
		if (i % 200 == 199) {
			jobs_clear_peer(jobs, run.peer);
			memset(streaks[node], 0, sizeof(streaks[node]));
		}
		for (size_t k = 0; k < 16; k++)
			expected += streaks[k / 8][k % 8] >= 3;
		assert_int_equal(count(jobs), expected);
	}
}

static void a_subject_without_reports_is_gone(void **state UNUSED)
{
	struct fixed_clock clock = { .base.mono_us = read_clock };
	CLEANUP(jobs_free) struct jobs *jobs = jobs_new(&clock.base);

	jobs_fail(jobs, (struct job_run){ .job = "job", .at_once = true, .keep_us = 10 }, "broken");
	clock.now_us = 9;
	assert_int_equal(count(jobs), 1);
	clock.now_us = 10;
	assert_int_equal(count(jobs), 0);
}

static void many_subjects_do_not_hide_another_job(void **state UNUSED)
{
	struct fixed_clock clock = { .base.mono_us = read_clock };
	CLEANUP(jobs_free) struct jobs *jobs = jobs_new(&clock.base);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_failures list;

	for (unsigned i = 0; i < 2 * JOB_SUBJECTS_MAX; i++)
		jobs_fail(jobs,
			  (struct job_run){ .job = "many",
					    .subject = SLICE_OF(&i, sizeof(i)),
					    .at_once = true },
			  "broken");
	jobs_fail(jobs, (struct job_run){ .job = "one", .at_once = true }, "first");
	jobs_fail(jobs, (struct job_run){ .job = "one" }, "latest");
	list = jobs_failing(jobs, mem);
	assert_int_equal(list.n, JOB_EXAMPLES + 1);
	assert_string_equal(list.at[JOB_EXAMPLES].reason, "latest");
	assert_int_equal(count(jobs), JOB_SUBJECTS_MAX + 1);
}

/* "" if nothing is listed. */
static const char *listed_at(struct jobs *jobs, struct fixed_clock *clock, int minute,
			     struct arena *mem)
{
	struct job_failures list;

	clock->now_us = minute * US_PER_MIN;
	list = jobs_failing(jobs, mem);
	return list.n == 0 ? ""
			   : arena_printf(mem, "%s: %s", list.at[0].is_long ? "long" : "failing",
					  list.at[0].reason);
}

static void silent_work_fails_and_long_work_is_named(void **state UNUSED)
{
	struct fixed_clock clock = { .base.mono_us = read_clock };
	CLEANUP(jobs_free) struct jobs *jobs = jobs_new(&clock.base);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_work *work = jobs_begin(jobs, (struct job_run){ .job = "job" }, 0);

	assert_string_equal(listed_at(jobs, &clock, 15, mem), "");
	assert_string_equal(listed_at(jobs, &clock, 16, mem), "failing: no progress for 16m");
	jobs_progress(jobs); /* of another thread's work */
	assert_string_equal(listed_at(jobs, &clock, 60, mem), "failing: no progress for 1h0m");
	job_work_bind(work);
	jobs_clear(jobs, (struct job_run){ .job = "a part of it" });
	assert_string_equal(listed_at(jobs, &clock, 70, mem), "long: running for 1h10m");
	job_work_repeat(work, 200 * US_PER_MIN);
	assert_string_equal(listed_at(jobs, &clock, 150, mem), "");
	jobs_progress(jobs);
	assert_string_equal(listed_at(jobs, &clock, 170, mem), "failing: no progress for 20m");
	job_work_end(work);
	jobs_progress(jobs);
	work = jobs_begin(jobs, (struct job_run){ .job = "job" }, US_PER_H);
	assert_string_equal(listed_at(jobs, &clock, 230, mem), "long: running for 1h0m");
	job_work_end(work);
	assert_string_equal(listed_at(jobs, &clock, 999, mem), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_subject_fails_from_its_third_failure_in_a_row),
		cmocka_unit_test(a_subject_without_reports_is_gone),
		cmocka_unit_test(many_subjects_do_not_hide_another_job),
		cmocka_unit_test(silent_work_fails_and_long_work_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
