#include "store/memos.h"

#include <pthread.h>

#include "base/alloc.h"
#include "store/schema.h"

#define SLOTS         4096
#define SCAN_PAUSE_US (100 * US_PER_MS)

struct entry { /* lives in its own arena */
	struct entry *next;
	struct arena *mem;
	struct memo memo;
};

struct memos {
	pthread_mutex_t lock;
	struct entry *slots[SLOTS];
	size_t n;
	int64_t scan_at; /* mono */
};

struct memos *memos_new(void)
{
	struct memos *memos = xcalloc(1, sizeof(*memos));

	pthread_mutex_init(&memos->lock, NULL);
	memos->scan_at = INT64_MAX;
	return memos;
}

/* The caller frees the entry's arena. */
static struct entry *unlink_entry(struct memos *memos, struct entry **at)
{
	struct entry *entry = *at;

	*at = entry->next;
	memos->n--;
	return entry;
}

void memos_free(struct memos *memos)
{
	if (!memos)
		return;
	for (size_t i = 0; i < SLOTS; i++)
		while (memos->slots[i])
			arena_free(unlink_entry(memos, &memos->slots[i])->mem);
	pthread_mutex_destroy(&memos->lock);
	xfree(memos);
}

size_t memos_count(struct memos *memos)
{
	size_t n;

	pthread_mutex_lock(&memos->lock);
	n = memos->n;
	pthread_mutex_unlock(&memos->lock);
	return n;
}

static struct entry **place_of(struct memos *memos, struct slice cid)
{
	struct entry **at = &memos->slots[slice_hash(cid) % SLOTS];

	while (*at && !slice_eq((*at)->memo.view.cid, cid))
		at = &(*at)->next;
	return at;
}

static struct memo copy_of(const struct memo *memo, struct arena *mem)
{
	struct memo copy = *memo;

	copy.view = store_keep_view(&memo->view, mem);
	copy.view.deferral = NULL;
	copy.derived = copy.view;
	if (memo->owed) { /* only copies are ever deferred, so the records are shared */
		struct cid_view copies = memo->derived;

		copies.n_facts = 0;
		copy.derived.copies = store_keep_view(&copies, mem).copies;
		copy.derived.n_copies = copies.n_copies;
	}
	copy.row = memo->row ? row_copy(TABLE_OWNER_PINS, memo->row, mem) : NULL;
	copy.standing.cid = copy.view.cid;
	return copy;
}

void memos_put(struct memos *memos, const struct memo *memo)
{
	struct arena *mem = arena_new();
	struct entry *entry = arena_new_of(mem, struct entry), **at;

	entry->mem = mem;
	entry->memo = copy_of(memo, mem);
	pthread_mutex_lock(&memos->lock);
	at = place_of(memos, memo->view.cid);
	if (*at)
		arena_free(unlink_entry(memos, at)->mem);
	entry->next = *at;
	*at = entry;
	memos->n++;
	if (memo->until_us < memos->scan_at)
		memos->scan_at = memo->until_us;
	pthread_mutex_unlock(&memos->lock);
}

const struct memo *memos_take(struct memos *memos, struct slice cid, struct arena *mem)
{
	struct entry *entry = NULL, **at;
	struct memo *memo;

	pthread_mutex_lock(&memos->lock);
	at = place_of(memos, cid);
	if (*at)
		entry = unlink_entry(memos, at);
	pthread_mutex_unlock(&memos->lock);
	if (!entry)
		return NULL;
	memo = arena_new_of(mem, struct memo);
	*memo = copy_of(&entry->memo, mem);
	arena_free(entry->mem);
	return memo;
}

uint32_t *memos_open_peers(struct memos *memos, struct arena *mem, size_t *n)
{
	uint32_t *peers = NULL;
	size_t cap = 0;

	*n = 0;
	pthread_mutex_lock(&memos->lock);
	for (size_t slot = 0; slot < SLOTS && memos->n > 0; slot++)
		for (const struct entry *e = memos->slots[slot]; e; e = e->next)
			for (size_t i = 0;
			     e->memo.derived.n_copies == 0 && i < e->memo.view.n_copies; i++) {
				const struct copy *copy = &e->memo.view.copies[i];

				if (!copy->desired || copy_settled(copy))
					continue;
				peers = arena_grow(mem, peers, *n, &cap, sizeof(*peers));
				peers[(*n)++] = copy->peer_no;
			}
	pthread_mutex_unlock(&memos->lock);
	return peers;
}

/* Returns the earliest time of the memos that stay and are not listed. */
static int64_t scan_slot(struct memos *memos, struct entry **at, int64_t now_us, size_t limit,
			 struct arena *mem, struct slice_list *due)
{
	int64_t earliest = INT64_MAX;

	while (*at) {
		const struct memo *memo = &(*at)->memo;

		if (memo->until_us <= now_us && !memo->owed) {
			arena_free(unlink_entry(memos, at)->mem);
			continue;
		}
		if (memo->until_us <= now_us && due->n < limit)
			due->at[due->n++] = arena_copy(mem, memo->view.cid);
		else if (memo->until_us < earliest)
			earliest = memo->until_us;
		at = &(*at)->next;
	}
	return earliest;
}

struct slice_list memos_due(struct memos *memos, int64_t now_us, size_t limit, struct arena *mem,
			    int64_t *next_us)
{
	struct slice_list due = { 0 };

	pthread_mutex_lock(&memos->lock);
	if (now_us >= memos->scan_at) {
		/* A listed CID is listed again if its pass fails before it takes the memo. */
		int64_t earliest = INT64_MAX, paused = now_us + SCAN_PAUSE_US;

		due.at = arena_new_array(mem, struct slice, limit);
		for (size_t i = 0; i < SLOTS; i++) {
			int64_t at = scan_slot(memos, &memos->slots[i], now_us, limit, mem, &due);

			earliest = at < earliest ? at : earliest;
		}
		if (earliest > now_us && (due.n > 0 || earliest < paused))
			earliest = paused;
		memos->scan_at = earliest;
	}
	*next_us = memos->scan_at;
	pthread_mutex_unlock(&memos->lock);
	return due;
}
