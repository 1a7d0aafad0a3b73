/*
 * overlap.h -- runs independent tasks so that their waits for the database overlap.
 *
 * The caller runs them one after another.  Only when one is about to wait does another thread take over the
 * rest, so tasks that find everything in a cache cost no thread.
 */
#pragma once

#include <stddef.h>

#include "base/thread_cache.h"

typedef void overlap_fn(void *ctx, size_t task);

/* Calls `fn` for the tasks 0 to n - 1, on any threads, and returns when all have ended. */
void overlap_run(struct thread_cache *threads, size_t n, overlap_fn *fn, void *ctx);

/* Says that this thread is about to wait.  It does nothing outside a task. */
void overlap_will_wait(void);
