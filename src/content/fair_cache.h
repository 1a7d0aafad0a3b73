/* fair_cache.h -- a cache of byte strings with a bounded size, which owners share as in base/fair_lru.h.  Thread-safe. */
#pragma once

#include "base/buf.h"

struct fair_cache;

/* `secret` keeps clients from choosing keys that collide. */
struct fair_cache *fair_cache_new(size_t max_bytes, uint64_t secret);
void fair_cache_free(struct fair_cache *cache); /* NULL is fine */

/* Stores a copy of `value` in place of the key's earlier one, and counts it for `owner`. */
void fair_cache_put(struct fair_cache *cache, struct slice owner, struct slice key,
		    struct slice value);

/* Appends the key's value to `out`.  False if there is none. */
bool fair_cache_get(struct fair_cache *cache, struct slice key, struct buf *out);
