#include "service/job_reports.h"

#include "base/buf.h"
#include "service/store_test.h"

static void keep_reason(void *text, const struct job_failures *list)
{
	buf_printf(text, "%s: %s", list->process, list->at[0].reason);
}

static void assert_stored(const struct job_reporter *reporter, const char *reader,
			  const char *expected)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct err err;

	assert_true(job_reports_each(&reporter->docs, reader, keep_reason, &text, &err));
	buf_add_byte(&text, 0);
	assert_string_equal((const char *)text.ptr, expected);
}

static void only_changes_and_renewals_are_written(void **state UNUSED)
{
	CLEANUP(test_store_close) struct test_store t;
	struct job_failure failure = { .job = "job", .subject = "a", .reason = "cut \xc3" };
	const struct job_failures list = { .at = &failure, .n = 1 };
	struct job_reporter reporter = { .id = "writer", .process = "server" };
	struct err err;

	test_store_open(&t, NULL);
	reporter.docs = (struct documents){ .store = t.store, .clock = &t.clock };
	assert_true(job_reporter_update(&reporter, list, &err));
	failure.reason = "second";
	assert_true(job_reporter_update(&reporter, list, &err));
	assert_stored(&reporter, "reader", "server: cut ?");
	assert_stored(&reporter, "writer", "");
	failure.subject = "b";
	assert_true(job_reporter_update(&reporter, list, &err));
	assert_stored(&reporter, "reader", "server: second");
	failure.reason = "long";
	failure.is_long = true;
	assert_true(job_reporter_update(&reporter, list, &err));
	failure.reason = "second";
	assert_stored(&reporter, "reader", "server: long");
	failure.is_long = false;
	assert_true(job_reporter_update(&reporter, list, &err));

	t.now += JOB_REPORT_LIFE_US + 1;
	assert_stored(&reporter, "reader", "");
	assert_true(job_reporter_update(&reporter, list, &err));
	assert_stored(&reporter, "reader", "server: second");
	assert_true(job_reporter_update(&reporter, (struct job_failures){ 0 }, &err));
	assert_stored(&reporter, "reader", "");
}

static void long_work_travels_in_a_list_of_its_own(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_failure work = { .job = "job", .subject = "", .reason = "age", .is_long = true };
	struct job_failures list = { .process = "", .at = &work, .n = 1 };
	const struct slice text = job_report_text(&list, mem);
	struct err err;

	assert_null(memmem(text.ptr, text.len, "failures", strlen("failures")));
	assert_true(job_report_parse(text, mem, &list, &err));
	assert_int_equal(list.n, 1);
	assert_true(list.at[0].is_long);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_changes_and_renewals_are_written),
		cmocka_unit_test(long_work_travels_in_a_list_of_its_own),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
