#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>

#include "base/attr.h"
#include "base/overlap.h"

#define TASKS 6

struct tasks {
	unsigned waiting; /* a bit for each task that waits, at the barrier */
	pthread_barrier_t barrier;
	pthread_t ran_on[TASKS];
	int runs[TASKS];
};

static void run_task(void *ctx, size_t i)
{
	struct tasks *t = ctx;

	t->ran_on[i] = pthread_self();
	t->runs[i]++;
	if (t->waiting >> i & 1) {
		overlap_will_wait();
		overlap_will_wait();
		pthread_barrier_wait(&t->barrier);
	}
}

/* The barrier opens only if all waits overlap. */
static void waits_overlap_and_only_they_cost_a_thread(void **state UNUSED)
{
	struct thread_cache *threads = thread_cache_new(2);

	overlap_will_wait();
	for (unsigned waiting = 0; waiting < 1 << TASKS; waiting++) {
		struct tasks t = { .waiting = waiting };

		pthread_barrier_init(&t.barrier, NULL,
				     waiting ? (unsigned)__builtin_popcount(waiting) : 1);
		overlap_run(threads, TASKS, run_task, &t);
		pthread_barrier_destroy(&t.barrier);
		assert_true(pthread_equal(t.ran_on[0], pthread_self()));
		for (size_t i = 0; i < TASKS; i++)
			assert_int_equal(t.runs[i], 1);
		for (size_t i = 1; i < TASKS; i++)
			assert_int_equal(!pthread_equal(t.ran_on[i], t.ran_on[i - 1]),
					 waiting >> (i - 1) & 1);
	}
	thread_cache_free(threads);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		waits_overlap_and_only_they_cost_a_thread) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
