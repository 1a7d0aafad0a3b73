#include "role/offsite/mark.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

struct server {
	struct mark_watch watch;
	struct mark_view view;
};

static struct mark_step look(struct server *s, struct writer_mark *mark, int64_t minute)
{
	struct mark_step step;

	s->view.found = *mark;
	s->view.now_us = minute * US_PER_MIN;
	step = mark_decide(&s->watch, &s->view);
	if (step.action == MARK_WRITE) {
		*mark = (struct writer_mark){ .epoch = s->view.epoch, .serial = step.serial };
		mark_note_written(&s->watch, mark, s->view.now_us);
		s->view.known_serial = s->view.reserved_serial = step.serial;
	}
	return step;
}

static void a_restored_server_waits_ten_minutes_or_for_a_command(void **state UNUSED)
{
	struct server production = { .view = { .has_lease = true } };
	struct server restored = { .view = { .epoch = 7, .has_lease = true } };
	struct writer_mark mark = { 0 };

	assert_true(look(&production, &mark, 0).doubts_files);
	for (int64_t minute = 0; minute < 10; minute++)
		assert_int_equal(look(&restored, &mark, minute).action, MARK_YIELD);
	assert_false(restored.watch.has_moved);
	assert_true(look(&restored, &mark, 10).doubts_files);
	assert_int_equal(look(&production, &mark, 11).action, MARK_YIELD);
	assert_true(production.watch.has_moved);
	production.view.takes_over = true;
	assert_true(look(&production, &mark, 11).doubts_files);
	assert_int_equal(look(&restored, &mark, 12).action, MARK_YIELD);
}

static void an_outage_of_the_bucket_is_no_standstill(void **state UNUSED)
{
	struct server restored = { .view = { .epoch = 7, .has_lease = true } };
	struct writer_mark mark = { .serial = 1 };

	assert_int_equal(look(&restored, &mark, 0).action, MARK_YIELD);
	mark_note_failure(&restored.watch, 20 * US_PER_MIN);
	assert_int_equal(look(&restored, &mark, 29).action, MARK_YIELD);
	assert_int_equal(look(&restored, &mark, 30).action, MARK_WRITE);
}

static void an_older_mark_is_doubted_once_even_if_it_cannot_be_renewed(void **state UNUSED)
{
	const struct mark_view view = { .found = { .serial = 3 },
					.known_serial = 9,
					.has_lease = true };
	struct mark_watch watch = { 0 };
	const struct mark_step first = mark_decide(&watch, &view);

	assert_true(first.doubts_files);
	assert_int_equal(first.action, MARK_WRITE);
	assert_int_equal(first.serial, 10);
	assert_false(mark_decide(&watch, &view).doubts_files);
}

static void a_disk_image_yields_but_a_server_that_has_crashed_does_not(void **state UNUSED)
{
	struct server original = { .view = { .has_lease = true, .is_alone = true } }, image,
		      crashed;
	struct writer_mark mark = { 0 };

	look(&original, &mark, 0);
	image = (struct server){ .view = original.view };
	assert_int_equal(look(&original, &mark, 3).action, MARK_WRITE);
	assert_int_equal(look(&image, &mark, 3).action, MARK_YIELD);
	for (int crash = 0; crash < 5; crash++) { /* each time before it has stored its status */
		original = (struct server){ .view = original.view };
		original.view.known_serial = 1;
		assert_int_equal(look(&original, &mark, 9).action, MARK_WRITE);
	}
	crashed = (struct server){ .view = original.view };
	/* Of two that have started from the same serial, the first to renew the mark keeps it. */
	assert_int_equal(look(&crashed, &mark, 9).action, MARK_WRITE);
	assert_int_equal(look(&original, &mark, 12).action, MARK_YIELD);
	assert_int_equal(look(&image, &mark, 12).action, MARK_YIELD);
	assert_true(look(&image, &mark, 22).doubts_files);
	assert_int_equal(look(&crashed, &mark, 22).action, MARK_YIELD);
}

static void a_move_takes_the_mark_once_and_not_from_a_source_that_runs(void **state UNUSED)
{
	const struct server fresh = {
		.view = { .epoch = 7, .source = { .serial = 5 }, .has_lease = true }
	};
	struct server target = fresh, rehearsal = fresh;
	struct server source = { .view = { .known_serial = 5, .has_lease = true } };
	struct server restarted = {
		.view = { .known_serial = 5, .has_lease = true, .is_alone = true }
	};
	struct writer_mark mark = { .serial = 5 }, live = mark;

	look(&restarted, &live, 0);
	assert_int_equal(look(&rehearsal, &live, 0).action, MARK_YIELD);
	assert_true(look(&target, &mark, 0).doubts_files);
	assert_int_equal(look(&source, &mark, 1).action, MARK_YIELD);
	source.view.takes_over = true;
	assert_int_equal(look(&source, &mark, 1).action, MARK_WRITE);
	assert_int_equal(look(&target, &mark, 2).action, MARK_YIELD);
}

static void a_rehearsal_never_takes_over_while_any_server_of_production_runs(void **state UNUSED)
{
	struct server production[] = { { .view = { .has_lease = true } },
				       { .view = { .has_lease = false } } };
	struct server restored = { .view = { .epoch = 7, .has_lease = true } };
	struct writer_mark mark = { .serial = 1 };
	struct rand_seeded seeded;
	size_t running = 0;

	rand_init_seeded(&seeded, 1);
	for (int64_t minute = 0; minute < 10000; minute++) {
		const uint64_t random = rand_u64(&seeded.base);

		if (minute % 20 == 0)
			running = random & 1;
		assert_int_not_equal(look(&production[running], &mark, minute).action, MARK_YIELD);
		if (minute > 0 && random % 50 == 0)
			mark = (struct writer_mark){ 0 };
		assert_int_equal(look(&restored, &mark, minute).action, MARK_YIELD);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restored_server_waits_ten_minutes_or_for_a_command),
		cmocka_unit_test(an_outage_of_the_bucket_is_no_standstill),
		cmocka_unit_test(an_older_mark_is_doubted_once_even_if_it_cannot_be_renewed),
		cmocka_unit_test(a_disk_image_yields_but_a_server_that_has_crashed_does_not),
		cmocka_unit_test(a_move_takes_the_mark_once_and_not_from_a_source_that_runs),
		cmocka_unit_test(a_rehearsal_never_takes_over_while_any_server_of_production_runs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
