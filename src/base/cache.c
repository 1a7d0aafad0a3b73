#include "base/cache.h"

#include <pthread.h>

#include "base/alloc.h"

#define SETS 2048
#define WAYS 4

struct slot {
	struct cached *entry;
	struct slice key; /* in the entry's arena */
	int64_t until;    /* mono us; 0: invalid */
};

struct cache {
	struct clock *clock;
	pthread_mutex_t lock;
	uint64_t epoch;
	struct slot sets[SETS][WAYS];
};

struct cached *cached_new(void)
{
	struct arena *mem = arena_new();
	struct cached *entry = arena_new_of(mem, struct cached);

	entry->mem = mem;
	atomic_init(&entry->refs, 1);
	return entry;
}

struct cached *cached_retain(struct cached *entry)
{
	if (entry)
		atomic_fetch_add(&entry->refs, 1);
	return entry;
}

void cached_release(struct cached *entry)
{
	if (entry && atomic_fetch_sub(&entry->refs, 1) == 1)
		arena_free(entry->mem);
}

struct cache *cache_new(struct clock *clock)
{
	struct cache *cache = xcalloc(1, sizeof(*cache));

	cache->clock = clock;
	pthread_mutex_init(&cache->lock, NULL);
	return cache;
}

void cache_free(struct cache *cache)
{
	if (!cache)
		return;
	for (size_t set = 0; set < SETS; set++)
		for (size_t way = 0; way < WAYS; way++)
			cached_release(cache->sets[set][way].entry);
	pthread_mutex_destroy(&cache->lock);
	xfree(cache);
}

/* The slot that holds the key, else the one of its set that expires first. */
static struct slot *slot_for(struct cache *cache, struct slice key)
{
	struct slot *set = cache->sets[slice_hash(key) % SETS], *oldest = set;

	for (size_t way = 0; way < WAYS; way++) {
		if (slice_eq(set[way].key, key))
			return &set[way];
		if (set[way].until < oldest->until)
			oldest = &set[way];
	}
	return oldest;
}

struct cached *cache_get(struct cache *cache, struct slice key, uint64_t *epoch)
{
	int64_t now = clock_mono_us(cache->clock);
	struct cached *entry = NULL;
	const struct slot *slot;

	pthread_mutex_lock(&cache->lock);
	slot = slot_for(cache, key);
	if (slot->until > now && slice_eq(slot->key, key))
		entry = cached_retain(slot->entry);
	*epoch = cache->epoch;
	pthread_mutex_unlock(&cache->lock);
	return entry;
}

void cache_put(struct cache *cache, struct slice key, struct cached *entry, int64_t ttl_us,
	       uint64_t epoch)
{
	const struct slot next = { entry, arena_copy(entry->mem, key),
				   clock_mono_us(cache->clock) + ttl_us };
	struct cached *evicted = NULL;

	pthread_mutex_lock(&cache->lock);
	if (cache->epoch == epoch) {
		struct slot *slot = slot_for(cache, key);

		evicted = slot->entry;
		*slot = next;
		cached_retain(entry);
	}
	pthread_mutex_unlock(&cache->lock);
	cached_release(evicted);
}

void cache_clear(struct cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	for (size_t set = 0; set < SETS; set++)
		for (size_t way = 0; way < WAYS; way++)
			cache->sets[set][way].until = 0;
	cache->epoch++;
	pthread_mutex_unlock(&cache->lock);
}

void cache_forget(struct cache *cache, struct slice key)
{
	struct slot *slot;

	pthread_mutex_lock(&cache->lock);
	slot = slot_for(cache, key);
	if (slice_eq(slot->key, key))
		slot->until = 0;
	cache->epoch++;
	pthread_mutex_unlock(&cache->lock);
}
