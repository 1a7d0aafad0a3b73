#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>

#include <semaphore.h>
#include <stdatomic.h>

#include "base/overlap.h"
#include "base/single_flight.h"

#define CALLERS 8

struct load {
	struct single_flight *flights;
	bool fails;
	atomic_int runs;
	sem_t may_end;
	bool ok[CALLERS];
	struct err errs[CALLERS];
};

static bool load_slowly(void *ctx, struct err *err)
{
	struct load *l = ctx;

	l->runs++;
	overlap_will_wait();
	sem_wait(&l->may_end);
	return !l->fails || err_set(err, ERR_TIMEOUT, "no answer");
}

static bool count(void *runs, struct err *err UNUSED)
{
	return ++*(int *)runs;
}

/* The last task runs when all callers wait. */
static void call(void *ctx, size_t i)
{
	struct load *l = ctx;
	struct err err;
	int runs = 0;

	if (i < CALLERS) {
		l->ok[i] = single_flight_run(l->flights, SLICE_LIT("key"), load_slowly, l,
					     &l->errs[i]);
		return;
	}
	assert_true(single_flight_run(l->flights, SLICE_LIT("other"), count, &runs, &err));
	assert_int_equal(runs, 1);
	sem_post(&l->may_end);
}

static void one_loads_and_the_others_share_its_outcome(void **state UNUSED)
{
	struct thread_cache *threads = thread_cache_new(0);

	for (int fails = 0; fails < 2; fails++) {
		struct load l = { .flights = single_flight_new(), .fails = fails };

		sem_init(&l.may_end, 0, 0);
		overlap_run(threads, CALLERS + 1, call, &l);
		sem_destroy(&l.may_end);
		single_flight_free(l.flights);
		assert_int_equal(l.runs, 1);
		for (size_t i = 0; i < CALLERS; i++) {
			assert_int_equal(l.ok[i], !fails);
			assert_int_equal(l.errs[i].code, fails ? ERR_TIMEOUT : ERR_NONE);
		}
	}
	thread_cache_free(threads);
}

static bool nest(void *flights, struct err *err)
{
	int runs = 0;

	return single_flight_run(flights, SLICE_LIT("key"), count, &runs, err) && runs == 1;
}

static void a_thread_does_not_wait_for_itself(void **state UNUSED)
{
	struct single_flight *flights = single_flight_new();
	struct err err;

	assert_true(single_flight_run(flights, SLICE_LIT("key"), nest, flights, &err));
	single_flight_free(flights);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_loads_and_the_others_share_its_outcome),
		cmocka_unit_test(a_thread_does_not_wait_for_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
