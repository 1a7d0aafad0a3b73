#include "role/coordinator/peer_cache.h"

#include <pthread.h>

#include "base/alloc.h"

struct peer_cache {
	struct store *store;
	struct clock *clock;
	struct peer_watch *watch;
	pthread_mutex_t lock;
	struct peer_snapshot *latest; /* may be NULL */
	int64_t until;                /* mono */
};

struct peer_cache *peer_cache_new(struct store *store, struct clock *clock,
				  struct peer_watch *watch)
{
	struct peer_cache *cache = xcalloc(1, sizeof(*cache));

	*cache = (struct peer_cache){ .store = store, .clock = clock, .watch = watch };
	pthread_mutex_init(&cache->lock, NULL);
	return cache;
}

void peer_cache_free(struct peer_cache *cache)
{
	if (!cache)
		return;
	peer_snapshot_release(cache->latest);
	pthread_mutex_destroy(&cache->lock);
	xfree(cache);
}

void peer_snapshot_release(struct peer_snapshot *snapshot)
{
	if (snapshot && atomic_fetch_sub(&snapshot->refs, 1) == 1)
		arena_free(snapshot->mem);
}

/* The first caller after the expiry reads, while the others use the old snapshot for one more period. */
static struct peer_snapshot *take_cached(struct peer_cache *cache)
{
	int64_t now = clock_mono_us(cache->clock);
	struct peer_snapshot *found;

	pthread_mutex_lock(&cache->lock);
	found = cache->latest;
	if (found && now < cache->until) {
		atomic_fetch_add(&found->refs, 1);
	} else if (found) {
		cache->until = now + (int64_t)found->n * US_PER_MS;
		found = NULL;
	}
	pthread_mutex_unlock(&cache->lock);
	return found;
}

bool peer_cache_get(struct peer_cache *cache, struct peer_snapshot **out, struct err *err)
{
	struct peer_snapshot *fresh, *old;
	struct arena *mem;

	*out = take_cached(cache);
	if (*out)
		return true;
	mem = arena_new();
	fresh = arena_new_of(mem, struct peer_snapshot);
	fresh->mem = mem;
	if (!store_peers(cache->store, mem, &fresh->rows, &fresh->n, err)) {
		arena_free(mem);
		return false;
	}
	peer_watch_see(cache->watch, fresh->rows, fresh->n);
	atomic_init(&fresh->refs, fresh->n < PEER_CACHE_FROM ? 1 : 2);
	*out = fresh;
	if (fresh->n < PEER_CACHE_FROM)
		return true;
	pthread_mutex_lock(&cache->lock);
	old = cache->latest;
	cache->latest = fresh;
	cache->until = clock_mono_us(cache->clock) + (int64_t)fresh->n * US_PER_MS;
	pthread_mutex_unlock(&cache->lock);
	peer_snapshot_release(old);
	return true;
}

const struct peer_row *peer_snapshot_find(const struct peer_snapshot *snapshot, uint32_t peer_no)
{
	for (size_t i = 0; i < snapshot->n; i++)
		if (snapshot->rows[i].peer_no == peer_no)
			return &snapshot->rows[i];
	return NULL;
}
