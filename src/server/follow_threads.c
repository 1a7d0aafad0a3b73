#include "server/follow_threads.h"

#include "base/alloc.h"
#include "role/follows/follower.h"
#include "role/follows/resolver.h"
#include "server/process.h"

/* Other threads wake it through `wakeup`, which outlives the thread. */
struct follow_thread {
	struct follow_threads *all;
	struct wakeup wakeup;
	struct role_thread *thread;
};

struct follow_threads {
	struct name_resolver resolver;
	struct follower *follower;
	atomic_bool stopping;
	size_t n;
	struct follow_thread at[];
};

static bool step(void *ctx, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct follow_thread *t = ctx;

	wakeup_wait(&t->wakeup, until_us);
	if (!atomic_load(&t->all->stopping))
		return follower_step(t->all->follower, due_us, err);
	*due_us = clock_mono_us(t->all->resolver.docs.clock) + US_PER_S;
	return true;
}

static void wake_one(void *thread)
{
	wakeup_knock(&((struct follow_thread *)thread)->wakeup);
}

static void wake_all(void *ctx)
{
	struct follow_threads *threads = ctx;

	for (size_t i = 0; i < threads->n; i++)
		wake_one(&threads->at[i]);
}

static struct follow_threads *make(struct server *s)
{
	const struct config *c = s->config;
	const struct documents docs = { s->store, &s->clock };
	const size_t n = (size_t)c->follows.concurrency;
	struct follow_threads *threads = xcalloc(1, sizeof(*threads) + n * sizeof(threads->at[0]));

	threads->resolver =
		(struct name_resolver){ docs, s->nodes, c->follows.timeout_us, &threads->stopping };
	threads->follower = follower_new(&(struct follower_options){
		.visitor = { .docs = docs,
			     .pins = s->pins,
			     .access = s->identity.access,
			     .audit = s->identity.audit,
			     .metrics = s->metrics,
			     .min_interval_us = c->follows.min_interval_us,
			     .lease_us = 2 * c->follows.timeout_us,
			     .resolve = name_resolver_resolve,
			     .measure = name_resolver_measure,
			     .ctx = &threads->resolver,
			     .network = name_resolver_network(&threads->resolver) },
		.poll_us = c->follows.poll_us,
		.per_owner = n < 4 ? 1 : (unsigned)n / 4,
		.wake = wake_all,
		.wake_ctx = threads,
	});
	threads->n = n;
	for (size_t i = 0; i < n; i++) {
		threads->at[i].all = threads;
		wakeup_init(&threads->at[i].wakeup);
	}
	return threads;
}

bool follow_threads_start(struct server *s, struct follow_threads **out, struct err *err)
{
	struct follow_threads *threads = make(s);

	for (struct follow_thread *t = threads->at; t < threads->at + threads->n; t++) {
		if (!role_thread_start(
			    &(struct role_thread_options){ "follows", t, step, wake_one,
							   .clock = &s->clock,
							   .jobs = store_jobs(s->store) },
			    &t->thread, err)) {
			follow_threads_free(threads);
			return false;
		}
	}
	*out = threads;
	return true;
}

void follow_threads_knock(struct follow_threads *threads)
{
	follower_knock(threads->follower);
}

void follow_threads_stop(struct follow_threads *threads)
{
	if (!threads)
		return;
	atomic_store(&threads->stopping, true);
	for (size_t i = 0; i < threads->n; i++)
		role_thread_stop(TAKE(threads->at[i].thread));
}

void follow_threads_free(struct follow_threads *threads)
{
	if (!threads)
		return;
	follow_threads_stop(threads);
	for (size_t i = 0; i < threads->n; i++)
		wakeup_deinit(&threads->at[i].wakeup);
	follower_free(threads->follower);
	xfree(threads);
}
