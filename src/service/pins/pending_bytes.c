#include "service/pins/restored_sizes.h"

#include <pthread.h>

#include "base/alloc.h"

#define SLOTS 65536
#define BATCH 256 /* pins that are read at once */

struct slot {
	uint64_t owner_hash;
	struct ulid id;
	uint64_t bytes; /* 0: the slot is free */
};

struct restored_sizes {
	pthread_mutex_t lock;
	struct slot *ring; /* allocated for the first size */
	size_t used, next;
};

struct restored_sizes *restored_sizes_new(void)
{
	struct restored_sizes *sizes = xcalloc(1, sizeof(*sizes));

	pthread_mutex_init(&sizes->lock, NULL);
	return sizes;
}

void restored_sizes_free(struct restored_sizes *sizes)
{
	pthread_mutex_destroy(&sizes->lock);
	xfree(sizes->ring);
	xfree(sizes);
}

void restored_sizes_add(struct restored_sizes *sizes, struct slice owner, struct ulid id,
			uint64_t bytes)
{
	pthread_mutex_lock(&sizes->lock);
	if (!sizes->ring)
		sizes->ring = xcalloc(SLOTS, sizeof(*sizes->ring));
	sizes->ring[sizes->next] =
		(struct slot){ .owner_hash = slice_hash(owner), .id = id, .bytes = bytes };
	sizes->next = (sizes->next + 1) % SLOTS;
	sizes->used += sizes->used < SLOTS;
	pthread_mutex_unlock(&sizes->lock);
}

uint64_t restored_sizes_sum(struct restored_sizes *sizes, struct slice owner)
{
	const uint64_t hash = slice_hash(owner);
	uint64_t sum = 0;

	pthread_mutex_lock(&sizes->lock);
	for (size_t i = 0; i < sizes->used; i++)
		if (sizes->ring[i].owner_hash == hash)
			sum += sizes->ring[i].bytes;
	pthread_mutex_unlock(&sizes->lock);
	return sum;
}

struct batch {
	size_t from; /* the first slot of the next batch */
	size_t n;
	size_t slots[BATCH];
	struct ulid ids[BATCH];
	const struct owner_pin *rows[BATCH];
};

/* False if the owner has no further slot. */
static bool next_batch(struct restored_sizes *sizes, uint64_t owner_hash, struct batch *b)
{
	pthread_mutex_lock(&sizes->lock);
	for (b->n = 0; b->from < sizes->used && b->n < BATCH; b->from++) {
		const struct slot *slot = &sizes->ring[b->from];

		if (slot->owner_hash != owner_hash || slot->bytes == 0)
			continue;
		b->slots[b->n] = b->from;
		b->ids[b->n++] = slot->id;
	}
	pthread_mutex_unlock(&sizes->lock);
	return b->n > 0;
}

static bool awaits_size(const struct owner_pin *row)
{
	return row && row->size == 0 && row->status != STATUS_FAILED;
}

/* A slot may have been reused while the rows were read. */
static void drop_settled(struct restored_sizes *sizes, const struct batch *b)
{
	pthread_mutex_lock(&sizes->lock);
	for (size_t i = 0; i < b->n; i++) {
		struct slot *slot = &sizes->ring[b->slots[i]];

		if (!awaits_size(b->rows[i]) && ulid_cmp(&slot->id, &b->ids[i]) == 0)
			slot->bytes = 0;
	}
	pthread_mutex_unlock(&sizes->lock);
}

bool restored_sizes_refresh(struct restored_sizes *sizes, struct store *store, struct slice owner,
			    struct err *err)
{
	struct batch batch = { 0 };

	while (next_batch(sizes, slice_hash(owner), &batch)) {
		CLEANUP(arena_free) struct arena *mem = arena_new();

		if (!store_find_all(store, owner, batch.ids, batch.n, mem, batch.rows, err))
			return false;
		drop_settled(sizes, &batch);
	}
	return true;
}
