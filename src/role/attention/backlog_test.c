#include "role/attention/backlog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/clock.h"

static struct backlog_estimate at(struct backlog_meter *meter, int64_t seconds, uint64_t waiting,
				  uint64_t pinned)
{
	return backlog_measure(meter, (struct backlog_sample){ .at_us = seconds * US_PER_S,
							       .waiting = waiting,
							       .pinned = pinned });
}

static void idle_time_does_not_count(void **state UNUSED)
{
	struct backlog_meter meter = { 0 };

	at(&meter, 10, 0, 500);
	assert_int_equal(at(&meter, 50, 6100, 500).pace, PACE_UNKNOWN);
	assert_int_equal(at(&meter, 60, 6000, 600).seconds, 600);
}

static void new_pins_and_removals_do_not_hide_progress(void **state UNUSED)
{
	struct backlog_meter growing = { 0 }, shrinking = { 0 };

	at(&growing, 0, 2000, 0);
	assert_int_equal(at(&growing, 10, 9000, 100).seconds, 900);
	at(&shrinking, 0, 2100, 5000);
	assert_int_equal(at(&shrinking, 10, 2000, 4000).seconds, 200);
}

static void old_progress_is_forgotten(void **state UNUSED)
{
	struct backlog_meter meter = { 0 };

	at(&meter, 0, 5000, 0);
	assert_int_equal(at(&meter, 60, 4000, 1000).pace, PACE_MOVING);
	assert_int_equal(at(&meter, 120, 4000, 1000).pace, PACE_STALLED);
}

static void the_time_is_rounded(void **state UNUSED)
{
	static const struct {
		int64_t seconds;
		const char *text;
	} cases[] = {
		{ 119, "At the current pace they need less than 2 minutes." },
		{ 7199, "At the current pace they need about 119 minutes." },
		{ 7200, "At the current pace they need about 2 hours." },
		{ 300000, "At the current pace they need about 3 days." },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(
			backlog_text((struct backlog_estimate){ .pace = PACE_MOVING,
								.seconds = cases[i].seconds },
				     mem),
			cases[i].text);
}

static void the_sum_is_exact_only_with_every_shard_once(void **state UNUSED)
{
	const struct shard_copies parts[] = {
		{ .shards = 0, .pinned = 999 },
		{ .shards = 32, .pinned = 158, .waiting = 1, .is_counted = true },
		{ .shards = 32, .pinned = 147, .waiting = 2, .is_counted = true },
		{ .shards = 21, .pinned = 100 },
	};
	const struct backlog_sample all = backlog_sum(parts, 3, 64),
				    half = backlog_sum(parts, 2, 64);

	assert_true(all.is_counted && !all.is_estimate);
	assert_int_equal(all.pinned, 305);
	assert_int_equal(all.waiting, 3);
	assert_true(half.is_counted && half.is_estimate);
	assert_int_equal(half.pinned, 316);
	assert_false(backlog_sum(parts, 4, 64).is_counted);
	assert_false(backlog_sum(parts, 1, 64).is_counted);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_sum_is_exact_only_with_every_shard_once),
		cmocka_unit_test(idle_time_does_not_count),
		cmocka_unit_test(new_pins_and_removals_do_not_hide_progress),
		cmocka_unit_test(old_progress_is_forgotten),
		cmocka_unit_test(the_time_is_rounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
