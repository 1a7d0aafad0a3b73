#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "planning/deferring.h"

#define COPY(wish, ...) \
	((struct copy){ .gen = 5, .desired = (wish), .mode = PIN_RECURSIVE, __VA_ARGS__ })
#define REPORTED(as) COPY(true, .state_gen = 5, .state = (as))

static void expect(struct deferring_view view, bool keep, bool spent, int64_t defer_us)
{
	const struct deferring got = deferring_of(&view);

	assert_int_equal(got.keep, keep);
	assert_int_equal(got.spent, spent);
	assert_int_equal(got.defer_us, defer_us);
}

static void only_first_and_last_assignments_are_deferred(void **state UNUSED)
{
	struct copy copies[] = { COPY(true), COPY(true) };
	struct reconcile_plan plan = { .desired = copies, .n_desired = 1, .n_publish = 1 };
	const struct deferring_view first = {
		.wanted = true, .plan = &plan, .copies = copies, .n_copies = 1
	};
	struct deferring_view view = first;

	expect(first, true, false, DEFER_ASSIGNED_US);
	view.n_before = 1;
	expect(view, false, false, 0);
	copies[0].desired = false;
	expect(view, false, false, 0);
	view.wanted = false;
	expect(view, true, false, DEFER_ASSIGNED_US);

	copies[0] = COPY(true);
	copies[0].mode = PIN_DIRECT;
	expect(first, false, false, 0);
	copies[0] = COPY(true);
	plan.missing = 1;
	expect(first, false, false, 0);

	plan = (struct reconcile_plan){ .desired = copies, .n_desired = 2, .n_publish = 2 };
	view = first;
	view.n_copies = 2;
	expect(view, true, false, DEFER_ASSIGNED_US);
	plan.n_publish = 1; /* throttled */
	expect(view, false, false, 0);
}

static void reports_wait_only_for_other_copies(void **state UNUSED)
{
	struct copy copies[] = { REPORTED(COPY_PINNING), COPY(true) };
	const struct reconcile_plan plan = { 0 };
	struct deferring_view view = { .remembered = true,
				       .wanted = true,
				       .n_reported = 1,
				       .plan = &plan,
				       .copies = copies,
				       .n_copies = 1 };

	expect(view, true, false, 0);
	view.n_copies = 2;
	expect(view, true, false, DEFER_REPORTED_US);
	view.due = true;
	expect(view, true, false, 0);
	copies[0] = REPORTED(COPY_ERROR);
	expect(view, false, false, 0);
	copies[0] = copies[1] = REPORTED(COPY_PINNED);
	expect(view, false, true, 0);
	view.remembered = false;
	expect(view, false, false, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_first_and_last_assignments_are_deferred),
		cmocka_unit_test(reports_wait_only_for_other_copies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
