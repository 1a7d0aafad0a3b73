/* role_pool.h -- several threads that run the same step function, and that can be woken before and after they run. */
#pragma once

#include "server/runtime/role_thread.h"

struct role_pool;

/* No thread runs yet. */
struct role_pool *role_pool_new(size_t n_threads);

/* The role does not wait by itself, so `options` has no `knock`. */
bool role_pool_start(struct role_pool *pool, const struct role_thread_options *options,
		     struct err *err) MUST_CHECK;

/* From any thread: has every thread make a step.  `pool` is void so that it fits callbacks. */
void role_pool_wake(void *pool);

/* Joins the threads.  It may be called again, and NULL is fine. */
void role_pool_stop(struct role_pool *pool);
void role_pool_free(struct role_pool *pool); /* it stops them too; NULL is fine */
