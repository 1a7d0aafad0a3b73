#include "base/work_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"
#include "base/rand.h"

static struct work *add(struct work_queue *q, unsigned key, const char *owner)
{
	return work_add(q, MAP_KEY(key), slice_str(owner), 0);
}

static struct work *take(struct work_queue *q, int64_t now_us)
{
	return work_take(q, now_us, &(int64_t){ INT64_MAX });
}

static void a_busy_owner_leaves_room_and_turns_to_others(void **state UNUSED)
{
	struct work_queue q;
	struct work *late;
	unsigned n = 0;

	work_queue_init(&q, 2000, 2);
	while (add(&q, n, "busy"))
		n++;
	assert_int_equal(n, 2000);
	late = add(&q, n, "late");
	assert_non_null(late);
	assert_non_null(take(&q, 1));
	assert_ptr_equal(take(&q, 1), late);
	assert_non_null(take(&q, 1));
	assert_null(take(&q, 1));
	work_queue_free(&q);
}

static void only_hurrying_ends_a_delay_early(void **state UNUSED)
{
	int64_t due_us = INT64_MAX;
	struct work_queue q;
	struct work *job;

	work_queue_init(&q, 10, 1);
	job = add(&q, 1, "a");
	work_retry(&q, take(&q, 1), US_PER_H);
	assert_ptr_equal(add(&q, 1, "a"), job);
	assert_null(work_take(&q, 1, &due_us));
	assert_int_equal(due_us, US_PER_H);
	work_hurry(&q, job);
	assert_ptr_equal(take(&q, 1), job);
	work_hurry(&q, job);
	work_retry(&q, job, US_PER_H);
	assert_ptr_equal(take(&q, 1), job);
	work_queue_free(&q);
}

static void every_addition_is_followed_by_a_whole_run(void **state UNUSED)
{
	static const char *const owners[] = { "a", "b", "c" };
	struct work *running[4] = { NULL };
	bool is_owed[50] = { false };
	struct work_queue q;
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 1);
	work_queue_init(&q, 100, 2);
	for (int64_t i = 1; i < 20000; i++) {
		const unsigned key = (unsigned)(rand_u64(&seeded.base) % ARRAY_LEN(is_owed));
		struct work **slot = &running[rand_u64(&seeded.base) % ARRAY_LEN(running)];

		if (i < 10000) {
			add(&q, key, owners[key % 3])->flags = key;
			is_owed[key] = true;
		}
		if (*slot && key % 4 == 0) {
			is_owed[(*slot)->flags] = true;
			work_retry(&q, *slot, (i + key) * US_PER_S);
		} else if (*slot) {
			work_finish(&q, *slot);
		}
		*slot = take(&q, i * US_PER_S);
		if (*slot)
			is_owed[(*slot)->flags] = false;
	}
	assert_int_equal(q.jobs.n + q.owners.n, 0);
	assert_null(memchr(is_owed, true, sizeof(is_owed)));
	work_queue_free(&q);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_busy_owner_leaves_room_and_turns_to_others),
		cmocka_unit_test(only_hurrying_ends_a_delay_early),
		cmocka_unit_test(every_addition_is_followed_by_a_whole_run),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
