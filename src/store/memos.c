#include "store/memos.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "store/row_pack.h"

#define SHARD_SLOTS   ((size_t)256)
#define SLOTS         (SHARDS * SHARD_SLOTS)
#define SCAN_PAUSE_US (100 * US_PER_MS)
#define MEMO_BYTES    512 /* a usual one fits */

struct entry {
	struct entry *next;
	int64_t until_us, due_at; /* the latter of the standing wake row */
	uint64_t floor;
	uint32_t len; /* of `bytes` */
	uint16_t cid_len;
	uint8_t n_facts, n_copies, n_derived, cause;
	bool owed, has_row, spends;
	uint8_t bytes[]; /* the CID, and packed rows: copies, derived copies, records, the pin */
};

struct memos {
	pthread_mutex_t lock;
	struct entry *slots[SLOTS];
	size_t n, n_owed;
	int64_t scan_at[SHARDS]; /* mono */
};

struct memos *memos_new(void)
{
	struct memos *memos = xcalloc(1, sizeof(*memos));

	pthread_mutex_init(&memos->lock, NULL);
	for (unsigned shard = 0; shard < SHARDS; shard++)
		memos->scan_at[shard] = INT64_MAX;
	return memos;
}

/* The caller frees the entry. */
static struct entry *unlink_entry(struct memos *memos, struct entry **at)
{
	struct entry *entry = *at;

	*at = entry->next;
	memos->n--;
	memos->n_owed -= entry->owed;
	return entry;
}

void memos_free(struct memos *memos)
{
	if (!memos)
		return;
	for (size_t i = 0; i < SLOTS; i++)
		while (memos->slots[i])
			xfree(unlink_entry(memos, &memos->slots[i]));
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

static struct slice cid_of(const struct entry *entry)
{
	return SLICE_OF(entry->bytes, entry->cid_len);
}

static struct entry **place_of(struct memos *memos, unsigned shard, struct slice cid)
{
	struct entry **at = &memos->slots[shard * SHARD_SLOTS + slice_hash(cid) % SHARD_SLOTS];

	while (*at && !slice_eq(cid_of(*at), cid))
		at = &(*at)->next;
	return at;
}

static void pack_copies(const struct cid_view *view, size_t n, struct buf *out)
{
	for (size_t i = 0; i < n; i++)
		row_pack(TABLE_PLACEMENTS_BY_CID, &(struct copy_row){ .copy = view->copies[i] },
			 out);
}

/* Only copies are ever deferred, so `derived` has the records of `view`. */
static struct entry *entry_of(const struct memo *memo)
{
	const struct cid_view *view = &memo->view;
	CLEANUP(buf_free) struct buf bytes = { 0 };
	const size_t n_derived = memo->owed ? memo->derived.n_copies : 0;
	struct entry *entry;

	assert(view->n_facts <= UINT8_MAX && view->n_copies <= UINT8_MAX && n_derived <= UINT8_MAX);
	buf_reserve(&bytes, MEMO_BYTES);
	buf_add_slice(&bytes, view->cid);
	pack_copies(view, view->n_copies, &bytes);
	pack_copies(&memo->derived, n_derived, &bytes);
	for (size_t i = 0; i < view->n_facts; i++) {
		struct fact_row row = { .fact = view->facts[i] };

		row.fact.cid.len = 0;
		row_pack(TABLE_PINS_BY_CID, &row, &bytes);
	}
	if (memo->row)
		row_pack(TABLE_OWNER_PINS, memo->row, &bytes);
	entry = xmalloc(sizeof(*entry) + bytes.len);
	*entry = (struct entry){ .until_us = memo->until_us,
				 .spends = memo->spends,
				 .due_at = memo->standing.due_at,
				 .cause = memo->standing.cause,
				 .floor = view->floor,
				 .len = (uint32_t)bytes.len,
				 .cid_len = (uint16_t)view->cid.len,
				 .n_facts = (uint8_t)view->n_facts,
				 .n_copies = (uint8_t)view->n_copies,
				 .n_derived = (uint8_t)n_derived,
				 .owed = memo->owed,
				 .has_row = memo->row != NULL };
	memcpy(entry->bytes, bytes.ptr, bytes.len);
	return entry;
}

static struct copy *unpack_copies(struct slice *packed, size_t n, struct arena *mem)
{
	struct copy *copies = arena_new_array(mem, struct copy, n);

	for (size_t i = 0; i < n; i++) {
		struct copy_row row = { 0 };

		row_unpack(TABLE_PLACEMENTS_BY_CID, packed, mem, &row);
		copies[i] = row.copy;
	}
	return copies;
}

static struct slice rows_of(const struct entry *entry)
{
	return SLICE_OF(entry->bytes + entry->cid_len, entry->len - entry->cid_len);
}

static const struct memo *memo_of(const struct entry *entry, unsigned shard, struct arena *mem)
{
	struct memo *memo = arena_new_of(mem, struct memo);
	struct fact *facts = arena_new_array(mem, struct fact, entry->n_facts);
	struct slice cid = arena_copy(mem, cid_of(entry)), packed = arena_copy(mem, rows_of(entry));

	*memo = (struct memo){ .shard = shard,
			       .owed = entry->owed,
			       .spends = entry->spends,
			       .until_us = entry->until_us };
	memo->standing =
		(struct wake){ .cid = cid, .due_at = entry->due_at, .cause = entry->cause };
	memo->view = (struct cid_view){ .cid = cid,
					.facts = facts,
					.n_facts = entry->n_facts,
					.copies = unpack_copies(&packed, entry->n_copies, mem),
					.n_copies = entry->n_copies,
					.floor = entry->floor };
	memo->derived = memo->view;
	if (entry->owed) {
		memo->derived.copies = unpack_copies(&packed, entry->n_derived, mem);
		memo->derived.n_copies = entry->n_derived;
	}
	for (size_t i = 0; i < entry->n_facts; i++) {
		struct fact_row row = { 0 };

		row_unpack(TABLE_PINS_BY_CID, &packed, mem, &row);
		facts[i] = row.fact;
		facts[i].cid = cid;
	}
	if (entry->has_row) {
		struct owner_pin *row = arena_new_of(mem, struct owner_pin);

		row_unpack(TABLE_OWNER_PINS, &packed, mem, row);
		memo->row = row;
	}
	return memo;
}

void memos_put(struct memos *memos, const struct memo *memo)
{
	struct entry *entry = entry_of(memo), **at;

	pthread_mutex_lock(&memos->lock);
	at = place_of(memos, memo->shard, memo->view.cid);
	if (*at)
		xfree(unlink_entry(memos, at));
	entry->next = *at;
	*at = entry;
	memos->n++;
	memos->n_owed += memo->owed;
	if (memo->until_us < memos->scan_at[memo->shard])
		memos->scan_at[memo->shard] = memo->until_us;
	pthread_mutex_unlock(&memos->lock);
}

const struct memo *memos_take(struct memos *memos, unsigned shard, struct slice cid,
			      struct arena *mem)
{
	struct entry *entry = NULL, **at;
	const struct memo *memo;

	pthread_mutex_lock(&memos->lock);
	at = place_of(memos, shard, cid);
	if (*at)
		entry = unlink_entry(memos, at);
	pthread_mutex_unlock(&memos->lock);
	if (!entry)
		return NULL;
	memo = memo_of(entry, shard, mem);
	xfree(entry);
	return memo;
}

static bool lacks_rows_on(const struct entry *entry, uint32_t peer_no, struct arena *mem)
{
	struct slice packed = rows_of(entry);
	const struct copy *copies;

	if (!entry->owed || entry->n_derived > 0)
		return false;
	copies = unpack_copies(&packed, entry->n_copies, mem);
	for (size_t i = 0; i < entry->n_copies; i++)
		if (copies[i].peer_no == peer_no)
			return true;
	return false;
}

void memos_hurry(struct memos *memos, uint32_t peer_no)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	pthread_mutex_lock(&memos->lock);
	for (size_t slot = 0; slot < SLOTS; slot++)
		for (struct entry *e = memos->slots[slot]; e; e = e->next)
			if (lacks_rows_on(e, peer_no, mem))
				e->until_us = memos->scan_at[slot / SHARD_SLOTS] = 0;
	pthread_mutex_unlock(&memos->lock);
}

uint32_t *memos_open_peers(struct memos *memos, struct arena *mem, size_t *n)
{
	uint32_t *peers = NULL;
	size_t cap = 0;

	*n = 0;
	pthread_mutex_lock(&memos->lock);
	for (size_t slot = 0; slot < SLOTS && memos->n_owed > 0; slot++)
		for (const struct entry *e = memos->slots[slot]; e; e = e->next) {
			struct slice packed = rows_of(e);

			for (size_t i = 0; e->owed && e->n_derived == 0 && i < e->n_copies; i++) {
				struct copy_row row = { 0 };

				row_unpack(TABLE_PLACEMENTS_BY_CID, &packed, mem, &row);
				if (!row.copy.desired || copy_settled(&row.copy))
					continue;
				peers = arena_grow(mem, peers, *n, &cap, sizeof(*peers));
				peers[(*n)++] = row.copy.peer_no;
			}
		}
	pthread_mutex_unlock(&memos->lock);
	return peers;
}

struct scan {
	int64_t now_us;
	size_t limit;
	struct arena *mem;
	struct slice_list due;
	struct wake *spent;
	size_t n_spent, cap_spent;
};

static void note_spent(struct scan *s, const struct entry *memo)
{
	s->spent = arena_grow(s->mem, s->spent, s->n_spent, &s->cap_spent, sizeof(*s->spent));
	s->spent[s->n_spent++] = (struct wake){ .cid = arena_copy(s->mem, cid_of(memo)),
						.due_at = memo->due_at,
						.cause = memo->cause };
}

/* Returns the earliest time of the memos that stay and are not listed. */
static int64_t scan_slot(struct memos *memos, struct entry **at, struct scan *s)
{
	int64_t earliest = INT64_MAX;

	while (*at) {
		const struct entry *memo = *at;

		if (memo->until_us <= s->now_us && !memo->owed) {
			if (memo->spends)
				note_spent(s, memo);
			xfree(unlink_entry(memos, at));
			continue;
		}
		if (memo->until_us <= s->now_us && s->due.n < s->limit)
			s->due.at[s->due.n++] = arena_copy(s->mem, cid_of(memo));
		else if (memo->until_us < earliest)
			earliest = memo->until_us;
		at = &(*at)->next;
	}
	return earliest;
}

/* Returns when to scan the shard again.  A listed CID is listed again if its pass fails before it takes the memo. */
static int64_t scan_shard(struct memos *memos, unsigned shard, struct scan *s)
{
	const int64_t paused = s->now_us + SCAN_PAUSE_US;
	const size_t listed = s->due.n;
	int64_t earliest = INT64_MAX;

	if (!s->due.at)
		s->due.at = arena_new_array(s->mem, struct slice, s->limit);
	for (size_t i = 0; i < SHARD_SLOTS; i++) {
		int64_t at = scan_slot(memos, &memos->slots[shard * SHARD_SLOTS + i], s);

		earliest = at < earliest ? at : earliest;
	}
	if (earliest > s->now_us && (s->due.n > listed || earliest < paused))
		return paused;
	return earliest;
}

struct deferred_work memos_due(struct memos *memos, uint64_t shards, int64_t now_us, size_t limit,
			       struct arena *mem)
{
	struct scan s = { .now_us = now_us, .limit = limit, .mem = mem };
	int64_t next_us = INT64_MAX;

	pthread_mutex_lock(&memos->lock);
	for (unsigned shard = 0; shard < SHARDS; shard++) {
		if (!(shards >> shard & 1))
			continue;
		if (now_us >= memos->scan_at[shard] && s.due.n < limit)
			memos->scan_at[shard] = scan_shard(memos, shard, &s);
		if (memos->scan_at[shard] < next_us)
			next_us = memos->scan_at[shard];
	}
	pthread_mutex_unlock(&memos->lock);
	return (struct deferred_work){
		.cids = s.due, .spent = s.spent, .n_spent = s.n_spent, .next_us = next_us
	};
}
