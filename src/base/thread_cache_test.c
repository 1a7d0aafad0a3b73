#include "base/thread_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void count_runs(void *out)
{
	static _Thread_local unsigned runs;

	*(unsigned *)out = ++runs;
}

static void only_so_many_threads_are_reused(void **state UNUSED)
{
	struct thread_cache *cache = thread_cache_new(1);

	for (unsigned round = 1; round <= 3; round++) {
		unsigned first, second;
		struct cached_thread *a = thread_cache_run(cache, count_runs, &first);
		struct cached_thread *b = thread_cache_run(cache, count_runs, &second);

		thread_cache_join(cache, a);
		thread_cache_join(cache, b);
		assert_int_equal(first, round);
		assert_int_equal(second, 1);
	}
	thread_cache_free(cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_so_many_threads_are_reused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
