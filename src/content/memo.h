/*
 * memo.h -- remembers a number for a key, for a short time and in constant memory.
 *
 * Unlike base/cache.h it allocates nothing for an entry, so anonymous clients may choose the keys.  A
 * new entry may replace any other.  Thread-safe.
 */
#pragma once

#include "base/clock.h"
#include "base/slice.h"

struct memo;

struct memo *memo_new(struct clock *clock);
void memo_free(struct memo *memo); /* NULL is fine */

/* False if the key has no entry, or its time has passed. */
bool memo_get(struct memo *memo, struct slice key, uint32_t *value);

/* Replaces the key's entry. */
void memo_put(struct memo *memo, struct slice key, uint32_t value, int64_t ttl_us);
