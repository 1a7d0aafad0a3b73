#include "base/map.h"

#include <assert.h>

#include "base/alloc.h"

#define BITS_MIN 3
#define BITS_MAX 31

struct map_entry {                       /* one allocation: this header, the value, the key */
	struct map_entry *chain;         /* the next in its bucket */
	struct map_entry *older, *newer; /* in insertion order */
	struct slice key;
	uint32_t hash;
	max_align_t value[];
};

static const struct map_entry *entry_of(const void *value)
{
	return (const void *)((const char *)value - offsetof(struct map_entry, value));
}

static size_t n_buckets(const struct map *map)
{
	return (size_t)1 << map->bits;
}

/* Fibonacci hashing, because the low bits of FNV-1a depend only on the low bits of each byte. */
static struct map_entry **bucket_of(const struct map *map, uint32_t hash)
{
	assert(map->bits >= BITS_MIN && map->bits <= BITS_MAX);
	return &map->buckets[(uint32_t)(hash * 0x9e3779b1U) >> (32 - map->bits)];
}

static void add_to_bucket(struct map *map, struct map_entry *entry)
{
	struct map_entry **bucket = bucket_of(map, entry->hash);

	entry->chain = *bucket;
	*bucket = entry;
}

static void rehash(struct map *map, unsigned bits)
{
	xfree(map->buckets);
	map->bits = bits;
	map->buckets = xcalloc(n_buckets(map), sizeof(struct map_entry *));
	for (struct map_entry *entry = map->first; entry; entry = entry->newer)
		add_to_bucket(map, entry);
}

void map_free(struct map *map)
{
	for (struct map_entry *entry = map->first, *next; entry; entry = next) {
		next = entry->newer;
		xfree(entry);
	}
	xfree(map->buckets);
	*map = (struct map){ 0 };
}

void *map_get(const struct map *map, struct slice key)
{
	const uint32_t hash = slice_hash(key);

	if (!map->buckets)
		return NULL;
	for (struct map_entry *entry = *bucket_of(map, hash); entry; entry = entry->chain)
		if (entry->hash == hash && slice_eq(entry->key, key))
			return entry->value;
	return NULL;
}

static struct map_entry *entry_new(struct slice key, size_t value_size)
{
	struct map_entry *entry = xcalloc(1, sizeof(*entry) + value_size + key.len);
	uint8_t *key_copy = (uint8_t *)entry->value + value_size;

	if (key.len > 0)
		memcpy(key_copy, key.ptr, key.len);
	entry->key = SLICE_OF(key_copy, key.len);
	entry->hash = slice_hash(key);
	return entry;
}

void *map_ensure(struct map *map, struct slice key, size_t value_size)
{
	void *value = map_get(map, key);
	struct map_entry *entry;

	if (!map->buckets) {
		map->value_size = value_size;
		rehash(map, BITS_MIN);
	}
	assert(value_size == map->value_size);
	if (value)
		return value;
	if (map->n >= n_buckets(map) && map->bits < BITS_MAX)
		rehash(map, map->bits + 1);
	entry = entry_new(key, value_size);
	add_to_bucket(map, entry);
	entry->older = map->last;
	*(map->last ? &map->last->newer : &map->first) = entry;
	map->last = entry;
	map->n++;
	return entry->value;
}

void map_remove(struct map *map, void *value)
{
	const struct map_entry *wanted = entry_of(value);
	struct map_entry **link = bucket_of(map, wanted->hash), *entry;

	while (*link && *link != wanted)
		link = &(*link)->chain;
	entry = *link;
	assert(entry); /* otherwise the value belongs to another map */
	*link = entry->chain;
	*(entry->older ? &entry->older->newer : &map->first) = entry->newer;
	*(entry->newer ? &entry->newer->older : &map->last) = entry->older;
	map->n--;
	xfree(entry);
	if (map->bits > BITS_MIN && map->n < n_buckets(map) / 8)
		rehash(map, map->bits - 1);
}

void *map_first(const struct map *map)
{
	return map->first ? map->first->value : NULL;
}

void *map_next(const void *value)
{
	struct map_entry *next = entry_of(value)->newer;

	return next ? next->value : NULL;
}

struct slice map_key(const void *value)
{
	return entry_of(value)->key;
}
