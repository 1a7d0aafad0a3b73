/*
 * fair_lru.h -- chooses what a cache that owners share evicts: the least recently used entry of the owner with the
 * most bytes (rule R15).  An operation takes a time that is logarithmic in the number of owners.  Not thread-safe.
 */
#pragma once

#include <sys/queue.h>

#include "base/map.h"

struct fair_entry { /* a member of the caller's entry; private */
	struct fair_share *share;
	TAILQ_ENTRY(fair_entry) in_share;
	size_t bytes;
};

struct fair_lru {     /* zeroed at first */
	size_t bytes; /* of all entries; read-only */

	/* Private. */
	struct map shares;        /* by owner */
	struct fair_share **heap; /* the largest first */
	size_t cap;
};

/* Call it after all entries were removed. */
void fair_lru_free(struct fair_lru *lru);

/* Adds an entry of at least one byte, as its owner's most recently used. */
void fair_lru_add(struct fair_lru *lru, struct fair_entry *entry, struct slice owner, size_t bytes);

/* Notes that an entry was used. */
void fair_lru_touch(struct fair_entry *entry);

/* Removes an entry.  Its memory is the caller's. */
void fair_lru_remove(struct fair_lru *lru, struct fair_entry *entry);

/* The owner of an entry, valid until the entry is removed. */
struct slice fair_lru_owner(const struct fair_entry *entry);

/* The entry to evict next, or NULL if there is none. */
struct fair_entry *fair_lru_victim(const struct fair_lru *lru);
