/*
 * cache.h -- a bounded cache of immutable values that threads share.
 *
 * A value lives in its own arena until the cache and all readers have released it.
 */
#pragma once

#include <stdatomic.h>

#include "base/arena.h"
#include "base/clock.h"

struct cached {
	struct arena *mem;
	const void *value;
	atomic_uint refs;
};

/* An entry without a value, with one reference. */
struct cached *cached_new(void);
/* Adds a reference; NULL is fine. */
struct cached *cached_retain(struct cached *entry);
void cached_release(struct cached *entry); /* NULL is fine */
DEFINE_CLEANUP(struct cached, cached_release)

struct cache;

struct cache *cache_new(struct clock *clock);
void cache_free(struct cache *cache); /* NULL is fine */

/* A reference to a fresh entry, or NULL.  *epoch is for cache_put(). */
struct cached *cache_get(struct cache *cache, struct slice key, uint64_t *epoch);

/* Keeps a new entry for `ttl_us`, unless the cache was invalidated since `epoch`. */
void cache_put(struct cache *cache, struct slice key, struct cached *entry, int64_t ttl_us,
	       uint64_t epoch);

/* Invalidates all entries. */
void cache_clear(struct cache *cache);

/* Invalidates one entry. */
void cache_forget(struct cache *cache, struct slice key);
