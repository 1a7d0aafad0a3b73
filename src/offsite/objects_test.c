#include "offsite/objects.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct fixed_clock {
	struct clock base;
	int64_t now_us;
};

static int64_t read_clock(struct clock *clock)
{
	return CONTAINER_OF(clock, struct fixed_clock, base)->now_us;
}

/* The check of one large CID reads its parts for hours, without a call of the store. */
static void each_read_is_progress_whatever_its_outcome(void **state UNUSED)
{
	struct fixed_clock clock = { .base.mono_us = read_clock };
	CLEANUP(jobs_free) struct jobs *jobs = jobs_new(&clock.base);
	const struct objects_options options = { .url = "file:///nonexistent", .jobs = jobs };
	struct job_work *work = jobs_begin(jobs, (struct job_run){ .job = "check" }, 0);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(objects_close) struct objects *objects = NULL;
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct err err;
	bool found;

	job_work_bind(work);
	assert_true(objects_open(&options, &objects, &err));
	clock.now_us = US_PER_H;
	assert_false(jobs_failing(jobs, mem).at[0].is_long);
	assert_false(objects_get(objects, "part", &bytes, &found, &err));
	assert_true(jobs_failing(jobs, mem).at[0].is_long);
	job_work_end(work);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_read_is_progress_whatever_its_outcome),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
