#include "content/fair_cache.h"

#include <pthread.h>

#include "auth/bytes.h"
#include "base/alloc.h"
#include "base/fair_lru.h"

#define ENTRY_BYTES 160 /* an estimate of what an entry takes beside its value */

struct entry {
	struct fair_entry lru;
	uint8_t *value;
	size_t len;
};

struct fair_cache {
	uint64_t secret;
	size_t max_bytes;

	pthread_mutex_t lock; /* guards what follows */
	struct map entries;   /* by tag_of() */
	struct fair_lru lru;
};

struct fair_cache *fair_cache_new(size_t max_bytes, uint64_t secret)
{
	struct fair_cache *cache = xmalloc(sizeof(*cache));

	*cache = (struct fair_cache){ .secret = secret, .max_bytes = max_bytes };
	pthread_mutex_init(&cache->lock, NULL);
	return cache;
}

static void remove_entry(struct fair_cache *cache, struct entry *entry)
{
	fair_lru_remove(&cache->lru, &entry->lru);
	xfree(entry->value);
	map_remove(&cache->entries, entry);
}

static void shrink_to(struct fair_cache *cache, size_t bytes)
{
	while (cache->lru.bytes > bytes)
		remove_entry(cache, CONTAINER_OF(fair_lru_victim(&cache->lru), struct entry, lru));
}

void fair_cache_free(struct fair_cache *cache)
{
	if (!cache)
		return;
	shrink_to(cache, 0);
	fair_lru_free(&cache->lru);
	map_free(&cache->entries);
	pthread_mutex_destroy(&cache->lock);
	xfree(cache);
}

static struct digest tag_of(const struct fair_cache *cache, struct slice key)
{
	const struct slice parts[] = { MAP_KEY(cache->secret), key };

	return digest_of_parts(parts, ARRAY_LEN(parts));
}

void fair_cache_put(struct fair_cache *cache, struct slice owner, struct slice key,
		    struct slice value)
{
	const struct digest tag = tag_of(cache, key);
	uint8_t *copy = memcpy(xmalloc(value.len + 1), value.ptr, value.len);
	struct entry *entry;

	pthread_mutex_lock(&cache->lock);
	entry = map_get(&cache->entries, digest_slice(&tag));
	if (entry)
		remove_entry(cache, entry);
	entry = map_ensure(&cache->entries, digest_slice(&tag), sizeof(*entry));
	*entry = (struct entry){ .value = copy, .len = value.len };
	fair_lru_add(&cache->lru, &entry->lru, owner, ENTRY_BYTES + value.len);
	shrink_to(cache, cache->max_bytes);
	pthread_mutex_unlock(&cache->lock);
}

bool fair_cache_get(struct fair_cache *cache, struct slice key, struct buf *out)
{
	const struct digest tag = tag_of(cache, key);
	struct entry *entry;

	pthread_mutex_lock(&cache->lock);
	entry = map_get(&cache->entries, digest_slice(&tag));
	if (entry) {
		fair_lru_touch(&entry->lru);
		buf_add(out, entry->value, entry->len);
	}
	pthread_mutex_unlock(&cache->lock);
	return entry != NULL;
}
