#include "role/worker/hash_set.h"

#include <assert.h>

#include "base/alloc.h"

#define SLOTS_MIN 4

/* The slot that holds `hash`, or the empty one where it belongs. */
static uint32_t *slot_of(const struct hash_set *set, uint32_t hash)
{
	size_t i = (size_t)((uint64_t)hash * set->cap >> 32);

	assert(hash != 0 && set->n < set->cap);
	while (set->slots[i] != 0 && set->slots[i] != hash)
		i = (i + 1) % set->cap;
	return &set->slots[i];
}

static void grow(struct hash_set *set)
{
	const struct hash_set old = *set;

	set->cap = old.cap ? 2 * old.cap : SLOTS_MIN;
	set->slots = xcalloc(set->cap, sizeof(set->slots[0]));
	for (size_t i = 0; i < old.cap; i++)
		if (old.slots[i] != 0)
			*slot_of(set, old.slots[i]) = old.slots[i];
	xfree(old.slots);
}

void hash_set_add(struct hash_set *set, uint32_t hash)
{
	if (hash_set_has(set, hash))
		return;
	if (2 * set->n >= set->cap)
		grow(set);
	*slot_of(set, hash) = hash;
	set->n++;
}

bool hash_set_has(const struct hash_set *set, uint32_t hash)
{
	return set->n > 0 && *slot_of(set, hash) == hash;
}

void hash_set_free(struct hash_set *set)
{
	xfree(set->slots);
	*set = (struct hash_set){ 0 };
}
