#include "server/runtime/role_pool.h"

#include "base/alloc.h"
#include "base/cleanup.h"

struct pool_thread {
	struct role_pool *pool;
	struct wakeup wakeup;
	struct role_thread *thread;
};

struct role_pool {
	struct role_thread_options options;
	atomic_bool stopping;
	size_t n;
	struct pool_thread at[];
};

struct role_pool *role_pool_new(size_t n_threads)
{
	struct role_pool *pool = xcalloc(1, sizeof(*pool) + n_threads * sizeof(pool->at[0]));

	pool->n = n_threads;
	for (size_t i = 0; i < n_threads; i++) {
		pool->at[i].pool = pool;
		wakeup_init(&pool->at[i].wakeup);
	}
	return pool;
}

static bool step(void *thread, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct pool_thread *t = thread;
	const struct role_thread_options *o = &t->pool->options;

	wakeup_wait(&t->wakeup, until_us);
	if (!atomic_load(&t->pool->stopping))
		return o->step(o->role, until_us, due_us, err);
	*due_us = clock_mono_us(o->clock) + US_PER_S;
	return true;
}

static void wake_one(void *thread)
{
	wakeup_knock(&((struct pool_thread *)thread)->wakeup);
}

bool role_pool_start(struct role_pool *pool, const struct role_thread_options *options,
		     struct err *err)
{
	struct role_thread_options one = *options;

	pool->options = *options;
	one.step = step;
	one.knock = wake_one;
	for (size_t i = 0; i < pool->n; i++) {
		one.role = &pool->at[i];
		if (!role_thread_start(&one, &pool->at[i].thread, err))
			return false;
	}
	return true;
}

void role_pool_wake(void *pool)
{
	struct role_pool *p = pool;

	for (size_t i = 0; i < p->n; i++)
		wake_one(&p->at[i]);
}

void role_pool_stop(struct role_pool *pool)
{
	if (!pool)
		return;
	atomic_store(&pool->stopping, true);
	for (size_t i = 0; i < pool->n; i++)
		role_thread_stop(TAKE(pool->at[i].thread));
}

void role_pool_free(struct role_pool *pool)
{
	role_pool_stop(pool);
	for (size_t i = 0; pool && i < pool->n; i++)
		wakeup_deinit(&pool->at[i].wakeup);
	xfree(pool);
}
