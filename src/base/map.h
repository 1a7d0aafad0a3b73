/*
 * map.h -- a hash map from byte strings to values of one type, in insertion order.
 *
 * The map owns a copy of each key and the memory of each value.  A value keeps its address until it is
 * removed, and that address identifies its entry.  Operations take constant time on average.  The hash
 * has no secret, so chosen keys can make them linear: limit the number of keys that clients choose.
 *
 * A zeroed map is empty, and a map may be moved.  Not thread-safe.
 */
#pragma once

#include "base/slice.h"

struct map {
	size_t n; /* entries; read-only */

	/* Private. */
	struct map_entry **buckets; /* 2^bits chains; NULL before the first insertion */
	struct map_entry *first, *last;
	size_t value_size;
	unsigned bits;
};

/* The bytes of an integer, or of a struct without padding, as a key. */
#define MAP_KEY(lvalue) SLICE_OF(&(lvalue), sizeof(lvalue))

/* Removes all entries, and leaves an empty map.  The caller releases what the values point to. */
void map_free(struct map *map);

/* The value of `key`, or NULL. */
void *map_get(const struct map *map, struct slice key);

/* The value of `key`.  If there is none, a zeroed one becomes the last entry.  `value_size` is the same
 * in all calls for one map. */
void *map_ensure(struct map *map, struct slice key, size_t value_size);

/* Removes the entry of a value that this map returned. */
void map_remove(struct map *map, void *value);

/* The oldest value, and the one that was inserted after `value`; NULL at the end.  To remove entries in
 * a loop, get the next value first. */
void *map_first(const struct map *map);
void *map_next(const void *value);

/* The key of a value.  It is valid until the entry is removed. */
struct slice map_key(const void *value);
