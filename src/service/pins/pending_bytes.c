#include "service/pins/pending_bytes.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/locked.h"

#define SLOTS 65536
#define BATCH 256 /* pins that are read at once */

struct slot {
	uint64_t owner_hash;
	struct ulid id;
	uint64_t bytes; /* 0: the slot is free */
};

struct pending_bytes {
	pthread_mutex_t lock;
	struct slot *ring; /* allocated for the first size */
	size_t used, next;
	TAILQ_HEAD(, byte_claim) claims; /* oldest first; at most one for each upload slot */
};

struct pending_bytes *pending_bytes_new(void)
{
	struct pending_bytes *sizes = xcalloc(1, sizeof(*sizes));

	pthread_mutex_init(&sizes->lock, NULL);
	TAILQ_INIT(&sizes->claims);
	return sizes;
}

void pending_bytes_free(struct pending_bytes *sizes)
{
	assert(TAILQ_EMPTY(&sizes->claims));
	pthread_mutex_destroy(&sizes->lock);
	xfree(sizes->ring);
	xfree(sizes);
}

/* The caller has the lock. */
static void add_size(struct pending_bytes *sizes, struct slice owner, struct ulid id,
		     uint64_t bytes)
{
	if (!sizes->ring)
		sizes->ring = xcalloc(SLOTS, sizeof(*sizes->ring));
	sizes->ring[sizes->next] =
		(struct slot){ .owner_hash = slice_hash(owner), .id = id, .bytes = bytes };
	sizes->next = (sizes->next + 1) % SLOTS;
	sizes->used += sizes->used < SLOTS;
	for (struct byte_claim *claim = TAILQ_FIRST(&sizes->claims); claim;
	     claim = TAILQ_NEXT(claim, link))
		if (slice_eq(claim->owner, owner))
			claim->unmeasured += bytes;
}

void pending_bytes_add(struct pending_bytes *sizes, struct slice owner, struct ulid id,
		       uint64_t bytes)
{
	LOCKED(&sizes->lock);

	add_size(sizes, owner, id, bytes);
}

/* The caller has the lock. */
static uint64_t sum_sizes(const struct pending_bytes *sizes, struct slice owner)
{
	const uint64_t hash = slice_hash(owner);
	uint64_t sum = 0;

	for (size_t i = 0; i < sizes->used; i++)
		if (sizes->ring[i].owner_hash == hash)
			sum += sizes->ring[i].bytes;
	return sum;
}

uint64_t pending_bytes_sum(struct pending_bytes *sizes, struct slice owner)
{
	LOCKED(&sizes->lock);

	return sum_sizes(sizes, owner);
}

struct batch {
	size_t from; /* the first slot of the next batch */
	size_t n;
	size_t slots[BATCH];
	struct ulid ids[BATCH];
	const struct owner_pin *rows[BATCH];
};

/* False if the owner has no further slot. */
static bool next_batch(struct pending_bytes *sizes, uint64_t owner_hash, struct batch *b)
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
static void drop_settled(struct pending_bytes *sizes, const struct batch *b)
{
	pthread_mutex_lock(&sizes->lock);
	for (size_t i = 0; i < b->n; i++) {
		struct slot *slot = &sizes->ring[b->slots[i]];

		if (!awaits_size(b->rows[i]) && ulid_cmp(&slot->id, &b->ids[i]) == 0)
			slot->bytes = 0;
	}
	pthread_mutex_unlock(&sizes->lock);
}

bool pending_bytes_refresh(struct pending_bytes *sizes, struct store *store, struct slice owner,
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

/* ---- claims ---- */

void byte_claim_open(struct pending_bytes *sizes, struct byte_claim *claim, struct slice owner,
		     struct slice key)
{
	LOCKED(&sizes->lock);

	assert(!claim->is_open);
	*claim = (struct byte_claim){ .owner = owner, .key = key, .is_open = true };
	TAILQ_INSERT_TAIL(&sizes->claims, claim, link);
}

void byte_claim_recount(struct pending_bytes *sizes, struct byte_claim *claim)
{
	LOCKED(&sizes->lock);

	claim->unmeasured = sum_sizes(sizes, claim->owner);
}

static bool competes(const struct byte_claim *a, const struct byte_claim *b)
{
	if (a == b || !slice_eq(a->owner, b->owner))
		return false;
	return a->key.len == 0 || !slice_eq(a->key, b->key);
}

static void set_bytes(struct byte_claim *claim, uint64_t bytes)
{
	claim->bytes = bytes;
	claim->growth = bytes > claim->quota.credited ? bytes - claim->quota.credited : 0;
}

struct claim_room byte_claim_raise(struct pending_bytes *sizes, struct byte_claim *claim,
				   uint64_t bytes, bool is_final)
{
	LOCKED(&sizes->lock);
	struct claim_room room = { 0 };
	bool is_older = true;

	assert(claim->is_open);
	for (const struct byte_claim *other = TAILQ_FIRST(&sizes->claims); other;
	     other = TAILQ_NEXT(other, link)) {
		is_older &= other != claim;
		if (competes(claim, other) && (is_older || other->is_final))
			room.of_others += other->growth;
	}
	if (claim->unmeasured + room.of_others < claim->quota.bytes)
		room.bytes = claim->quota.bytes - claim->unmeasured - room.of_others;
	if (bytes < claim->bytes)
		bytes = claim->bytes;
	room.fits = bytes <= room.bytes;
	if (room.fits) {
		set_bytes(claim, bytes);
		claim->is_final |= is_final;
	}
	return room;
}

void byte_claim_spend(struct pending_bytes *sizes, struct byte_claim *claim, struct ulid id,
		      uint64_t bytes)
{
	LOCKED(&sizes->lock);

	assert(claim->is_open);
	if (bytes > claim->bytes)
		bytes = claim->bytes;
	set_bytes(claim, claim->bytes - bytes);
	add_size(sizes, claim->owner, id, bytes);
}

void byte_claim_close(struct pending_bytes *sizes, struct byte_claim *claim)
{
	if (!claim->is_open)
		return;
	pthread_mutex_lock(&sizes->lock);
	TAILQ_REMOVE(&sizes->claims, claim, link);
	claim->is_open = false;
	pthread_mutex_unlock(&sizes->lock);
}
