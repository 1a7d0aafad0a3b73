/*
 * thread_cache.h -- runs a function in another thread at once, and keeps that thread for the next one.  Thread-safe.
 *
 * A new thread costs about as much as a call to a node, because its stack and its allocator's cache start empty.
 */
#pragma once

struct thread_cache;
struct cached_thread;

/* It keeps up to `max_idle` threads. */
struct thread_cache *thread_cache_new(unsigned max_idle);
void thread_cache_free(struct thread_cache *cache); /* after all joins; NULL is fine */

/* NULL if no thread can be started. */
struct cached_thread *thread_cache_run(struct thread_cache *cache, void (*run)(void *ctx),
				       void *ctx);

/* Waits until the function has returned, and gives the thread back.  NULL is fine. */
void thread_cache_join(struct thread_cache *cache, struct cached_thread *t);
