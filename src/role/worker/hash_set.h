/* hash_set.h -- a set of 32-bit hashes that takes at most 16 bytes for each.  Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hash_set { /* zero: empty */
	uint32_t *slots;
	size_t n, cap;
};

/* `hash` is not 0, and its high bits are evenly distributed. */
void hash_set_add(struct hash_set *set, uint32_t hash);
bool hash_set_has(const struct hash_set *set, uint32_t hash);
void hash_set_free(struct hash_set *set);
