#include "base/thread_cache.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>

#include "base/alloc.h"

struct cached_thread {
	struct cached_thread *next; /* among the idle ones */
	pthread_t thread;
	sem_t started, ended;
	void (*run)(void *ctx); /* NULL: exit */
	void *ctx;
};

struct thread_cache {
	pthread_mutex_t lock;
	struct cached_thread *idle;
	unsigned room;
};

static void await(sem_t *event)
{
	while (sem_wait(event) != 0) /* a signal has interrupted it */
		continue;
}

static void *serve(void *thread)
{
	struct cached_thread *t = thread;

	for (await(&t->started); t->run; await(&t->started)) {
		t->run(t->ctx);
		sem_post(&t->ended);
	}
	return NULL;
}

static void free_thread(struct cached_thread *t)
{
	sem_destroy(&t->started);
	sem_destroy(&t->ended);
	xfree(t);
}

static struct cached_thread *new_thread(void)
{
	struct cached_thread *t = xcalloc(1, sizeof(*t));

	sem_init(&t->started, 0, 0);
	sem_init(&t->ended, 0, 0);
	if (pthread_create(&t->thread, NULL, serve, t) == 0)
		return t;
	free_thread(t);
	return NULL;
}

static void end_thread(struct cached_thread *t)
{
	t->run = NULL;
	sem_post(&t->started);
	pthread_join(t->thread, NULL);
	free_thread(t);
}

static struct cached_thread *take_idle(struct thread_cache *cache)
{
	struct cached_thread *t;

	pthread_mutex_lock(&cache->lock);
	t = cache->idle;
	if (t) {
		cache->idle = t->next;
		cache->room++;
	}
	pthread_mutex_unlock(&cache->lock);
	return t;
}

struct thread_cache *thread_cache_new(unsigned max_idle)
{
	struct thread_cache *cache = xcalloc(1, sizeof(*cache));

	pthread_mutex_init(&cache->lock, NULL);
	cache->room = max_idle;
	return cache;
}

void thread_cache_free(struct thread_cache *cache)
{
	if (!cache)
		return;
	for (struct cached_thread *t = take_idle(cache); t; t = take_idle(cache))
		end_thread(t);
	pthread_mutex_destroy(&cache->lock);
	xfree(cache);
}

struct cached_thread *thread_cache_run(struct thread_cache *cache, void (*run)(void *ctx),
				       void *ctx)
{
	struct cached_thread *t = take_idle(cache);

	if (!t)
		t = new_thread();
	if (!t)
		return NULL;
	t->run = run;
	t->ctx = ctx;
	sem_post(&t->started);
	return t;
}

void thread_cache_join(struct thread_cache *cache, struct cached_thread *t)
{
	bool is_kept;

	if (!t)
		return;
	await(&t->ended);
	pthread_mutex_lock(&cache->lock);
	is_kept = cache->room > 0;
	if (is_kept) {
		t->next = cache->idle;
		cache->idle = t;
		cache->room--;
	}
	pthread_mutex_unlock(&cache->lock);
	if (!is_kept)
		end_thread(t);
}
