#include "base/single_flight.h"

#include <pthread.h>
#include <semaphore.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "base/overlap.h"

struct waiter {
	SLIST_ENTRY(waiter) link;
	sem_t landed;
	bool ok;
	struct err *err;
};

struct flight {
	LIST_ENTRY(flight) link;
	struct slice key;
	pthread_t thread;
	SLIST_HEAD(, waiter) waiters;
};

struct single_flight {
	pthread_mutex_t lock;
	LIST_HEAD(, flight) running;
};

struct single_flight *single_flight_new(void)
{
	struct single_flight *flights = xcalloc(1, sizeof(*flights));

	pthread_mutex_init(&flights->lock, NULL);
	LIST_INIT(&flights->running);
	return flights;
}

void single_flight_free(struct single_flight *flights)
{
	if (flights)
		pthread_mutex_destroy(&flights->lock);
	xfree(flights);
}

static struct flight *find(struct single_flight *flights, struct slice key)
{
	struct flight *f;

	LIST_FOREACH(f, &flights->running, link)
	{
		if (slice_eq(f->key, key))
			return pthread_equal(f->thread, pthread_self()) ? NULL : f;
	}
	return NULL;
}

/* Releases the lock. */
static bool await(struct single_flight *flights, struct flight *f, struct err *err)
{
	struct waiter waiter = { .err = err };

	sem_init(&waiter.landed, 0, 0);
	SLIST_INSERT_HEAD(&f->waiters, &waiter, link);
	pthread_mutex_unlock(&flights->lock);
	overlap_will_wait();
	while (sem_wait(&waiter.landed) != 0) /* a signal */
		;
	sem_destroy(&waiter.landed);
	return waiter.ok;
}

bool single_flight_run(struct single_flight *flights, struct slice key, flight_fn *fn, void *ctx,
		       struct err *err)
{
	struct flight own = { .key = key, .thread = pthread_self() }, *running;
	struct waiter *waiter;
	bool ok;

	pthread_mutex_lock(&flights->lock);
	running = find(flights, key);
	if (running)
		return await(flights, running, err);
	LIST_INSERT_HEAD(&flights->running, &own, link);
	pthread_mutex_unlock(&flights->lock);
	ok = fn(ctx, err);
	pthread_mutex_lock(&flights->lock);
	LIST_REMOVE(&own, link);
	pthread_mutex_unlock(&flights->lock);
	while ((waiter = SLIST_FIRST(&own.waiters))) {
		SLIST_REMOVE_HEAD(&own.waiters, link);
		waiter->ok = ok;
		if (!ok)
			*waiter->err = *err;
		sem_post(&waiter->landed);
	}
	return ok;
}
