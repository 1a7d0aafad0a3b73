#include "base/fair_lru.h"

#include <assert.h>

#include "base/alloc.h"

struct fair_share {                       /* of one owner */
	TAILQ_HEAD(, fair_entry) entries; /* the least recently used first */
	size_t bytes;
	size_t index; /* in the heap */
};

void fair_lru_free(struct fair_lru *lru)
{
	assert(lru->bytes == 0 && lru->shares.n == 0);
	map_free(&lru->shares);
	xfree(lru->heap);
}

static void put_at(struct fair_lru *lru, size_t index, struct fair_share *share)
{
	lru->heap[index] = share;
	share->index = index;
}

/* Puts `share` into the heap's free slot `i`, and moves it to where it belongs. */
static void sift(struct fair_lru *lru, size_t i, struct fair_share *share)
{
	const size_t n = lru->shares.n;

	for (; i > 0 && lru->heap[(i - 1) / 2]->bytes < share->bytes; i = (i - 1) / 2)
		put_at(lru, i, lru->heap[(i - 1) / 2]);
	while (2 * i + 1 < n) {
		size_t child = 2 * i + 1;

		if (child + 1 < n && lru->heap[child + 1]->bytes > lru->heap[child]->bytes)
			child++;
		if (lru->heap[child]->bytes <= share->bytes)
			break;
		put_at(lru, i, lru->heap[child]);
		i = child;
	}
	put_at(lru, i, share);
}

void fair_lru_add(struct fair_lru *lru, struct fair_entry *entry, struct slice owner, size_t bytes)
{
	struct fair_share *share = map_ensure(&lru->shares, owner, sizeof(*share));

	assert(bytes > 0);
	if (lru->shares.n > lru->cap) {
		lru->cap = 2 * lru->shares.n;
		lru->heap = xrealloc(lru->heap, lru->cap * sizeof(struct fair_share *));
	}
	if (share->bytes == 0) {
		TAILQ_INIT(&share->entries);
		share->index = lru->shares.n - 1;
	}
	*entry = (struct fair_entry){ .share = share, .bytes = bytes };
	TAILQ_INSERT_TAIL(&share->entries, entry, in_share);
	share->bytes += bytes;
	lru->bytes += bytes;
	sift(lru, share->index, share);
}

void fair_lru_touch(struct fair_entry *entry)
{
	TAILQ_REMOVE(&entry->share->entries, entry, in_share);
	TAILQ_INSERT_TAIL(&entry->share->entries, entry, in_share);
}

void fair_lru_remove(struct fair_lru *lru, struct fair_entry *entry)
{
	struct fair_share *share = entry->share;
	const size_t index = share->index;

	TAILQ_REMOVE(&share->entries, entry, in_share);
	share->bytes -= entry->bytes;
	lru->bytes -= entry->bytes;
	assert((share->bytes == 0) == TAILQ_EMPTY(&share->entries));
	if (share->bytes > 0) {
		sift(lru, index, share);
		return;
	}
	map_remove(&lru->shares, share);
	if (index < lru->shares.n)
		sift(lru, index, lru->heap[lru->shares.n]);
}

struct slice fair_lru_owner(const struct fair_entry *entry)
{
	return map_key(entry->share);
}

struct fair_entry *fair_lru_victim(const struct fair_lru *lru)
{
	return lru->shares.n > 0 ? TAILQ_FIRST(&lru->heap[0]->entries) : NULL;
}
