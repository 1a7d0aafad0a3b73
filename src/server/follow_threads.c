#include "server/follow_threads.h"

#include "base/alloc.h"
#include "role/follows/follower.h"
#include "role/follows/resolver.h"
#include "server/process.h"
#include "server/runtime/role_pool.h"

struct follow_threads {
	struct name_resolver resolver;
	struct follower *follower;
	atomic_bool stopping;
	struct role_pool *pool;
};

static bool step(void *follower, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return follower_step(follower, due_us, err);
}

static struct follow_threads *make(struct server *s)
{
	const struct config *c = s->config;
	const struct documents docs = { s->store, &s->clock };
	const size_t n = (size_t)c->follows.concurrency;
	struct follow_threads *threads = xcalloc(1, sizeof(*threads));

	threads->pool = role_pool_new(n);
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
		.wake = role_pool_wake,
		.wake_ctx = threads->pool,
	});
	return threads;
}

bool follow_threads_start(struct server *s, struct follow_threads **out, struct err *err)
{
	struct follow_threads *threads = make(s);
	const struct role_thread_options options = { .name = "follows",
						     .role = threads->follower,
						     .step = step,
						     .clock = &s->clock,
						     .jobs = store_jobs(s->store) };

	if (!role_pool_start(threads->pool, &options, err)) {
		follow_threads_free(threads);
		return false;
	}
	*out = threads;
	return true;
}

void follow_threads_knock(struct follow_threads *threads)
{
	follower_knock(threads->follower);
}

void follow_threads_cancel(struct follow_threads *threads)
{
	if (threads)
		atomic_store(&threads->stopping, true);
}

void follow_threads_stop(struct follow_threads *threads)
{
	if (!threads)
		return;
	follow_threads_cancel(threads);
	role_pool_stop(threads->pool);
}

void follow_threads_free(struct follow_threads *threads)
{
	if (!threads)
		return;
	follow_threads_stop(threads);
	role_pool_free(threads->pool);
	follower_free(threads->follower);
	xfree(threads);
}
