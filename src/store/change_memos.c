/* change_memos.c -- when a change uses a memo (memos.h), and when it leaves one. */
#include <stdlib.h>

#include "store/change.h"
#include "store/damage_index.h"

#define MEMO_TEXT_MAX 4096 /* bytes */
#define UNPLANNED_US \
	(10 * US_PER_S) /* in an embedded store, a memo waits this long for the planner */

void store_remember_changes(struct store *store)
{
	if (!store_serial(store) && !store->memos)
		store->memos = memos_new();
	store->remembers = store->memos != NULL;
}

void store_set_planned_shards(struct store *store, uint64_t shards)
{
	store->unplanned_shards = ~shards;
}

struct deferred_work store_deferred(struct store *store, uint64_t shards, size_t limit,
				    struct arena *mem)
{
	if (!store->memos)
		return (struct deferred_work){ .next_us = INT64_MAX };
	return memos_due(store->memos, shards, clock_mono_us(store->options.clock), limit, mem);
}

static int compare_peers(const void *a, const void *b)
{
	const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

const uint32_t *store_deferred_copies(struct store *store, struct arena *mem, size_t *n)
{
	uint32_t *peers;

	*n = 0;
	if (!store->memos)
		return NULL;
	peers = memos_open_peers(store->memos, mem, n);
	if (*n > 1)
		qsort(peers, *n, sizeof(*peers), compare_peers);
	return peers;
}

void store_hurry_deferred(struct store *store, uint32_t peer_no)
{
	if (store->memos)
		memos_hurry(store->memos, peer_no);
}

static size_t memos_max(const struct store *store)
{
	if (store->options.memos_max > 0)
		return store->options.memos_max;
	return store_serial(store) ? MEMOS_MAX_EMBEDDED : MEMOS_MAX;
}

/* Of the parts of a record that can be long. */
static size_t text_bytes(const struct fact *fact)
{
	size_t bytes = fact->pin_proto.len;

	for (size_t i = 0; i < fact->meta.n; i++)
		bytes += fact->meta.at[i].key.len + fact->meta.at[i].value.len;
	for (size_t i = 0; i < fact->origins.n; i++)
		bytes += fact->origins.at[i].len;
	for (size_t i = 0; i < fact->tags.n; i++)
		bytes += fact->tags.at[i].len;
	return bytes;
}

static bool is_small(const struct cid_view *view)
{
	size_t bytes = 0;

	if (view->n_facts > MEMO_FACTS_MAX || view->n_copies > MEMO_COPIES_MAX)
		return false;
	for (size_t i = 0; i < view->n_facts; i++)
		bytes += text_bytes(&view->facts[i]);
	return bytes <= MEMO_TEXT_MAX;
}

bool memo_recall(struct changing *c, struct target *t, bool doubted)
{
	const struct memo *memo =
		c->store->memos
			? memos_take(c->store->memos, bucket_shard(t->bucket), t->cid, c->mem)
			: NULL;

	t->owed = memo && memo->owed;
	if (!memo || doubted || !c->call->recall || !store_can_keep(&memo->standing, c->now_us) ||
	    !c->call->recall(t->ctx, &memo->standing))
		return false;
	t->memo = memo;
	t->view = memo->view;
	t->row = memo->row;
	return true;
}

const struct deferral *memo_deferral(struct changing *c, const struct target *t, bool doubted)
{
	struct deferral *deferral;

	if (!c->store->remembers)
		return NULL;
	deferral = arena_new_of(c->mem, struct deferral);
	deferral->owed = t->owed;
	if (t->memo)
		deferral->standing = t->memo->standing;
	deferral->allowed =
		!doubted && is_small(&t->view) &&
		(t->memo || (!t->owed && memos_count(c->store->memos) < memos_max(c->store)));
	/* If the memo were dropped, nothing would show that a row of these lists must be deleted. */
	deferral->allowed &= !damage_may_be_listed(&t->view);
	return deferral;
}

void memo_note_cover(const struct changing *c, struct target *t)
{
	if (t->change.keep)
		t->cover = *t->change.keep;
	else if (t->memo)
		t->cover = t->memo->standing;
	else if (c->call->first)
		t->cover = *c->call->first;
}

static bool has_live_request(const struct cid_view *view, struct arena *mem)
{
	struct request *requests;
	size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++)
		if (requests[i].life == REQUEST_LIVE)
			return true;
	return false;
}

/*
 * Without a live request, only the copy's own rows are written.  Otherwise the CID must have no floor,
 * because every record but its first raises the floor, and one floor can hide another.  That leaves a
 * first request that was created at the same time elsewhere.  Its copy shows, unless this one has
 * overwritten it on the same node, where the fetch of a DAG serves that request as well.
 */
bool copies_suffice_to_verify(const struct changing *c, const struct target *t)
{
	const struct copy *copy = t->after.copies;

	if (t->raised_floor || t->after.n_copies != 1)
		return false;
	if (!copy->desired)
		return t->memo && copy_settled(copy) && !has_live_request(&t->after, c->mem);
	if (!copy_settled(copy) && copy_status(copy).progress != PROGRESS_FETCHING)
		return false;
	if (t->change.n_facts > 0)
		return false;
	return t->view.floor == 0 && copy->mode == PIN_RECURSIVE;
}

/* After a new CID or an end the planner has something to write; otherwise it mostly has not. */
static bool planner_follows(const struct changing *c, const struct target *t)
{
	bool worth = t->view.n_facts == 0;

	for (size_t i = 0; i < t->change.n_facts; i++)
		worth |= t->change.facts[i].kind == FACT_END;
	if (!c->call->remember || !worth || change_empty(&t->change))
		return false;
	if (c->store->unplanned_shards >> bucket_shard(t->bucket) & 1)
		return false;
	return c->store->remembers && is_small(&t->after) &&
	       memos_count(c->store->memos) < memos_max(c->store) / 2;
}

void memo_keep(struct changing *c, const struct target *t)
{
	int64_t mono = clock_mono_us(c->store->options.clock);
	struct memo memo = { .shard = bucket_shard(t->bucket),
			     .view = t->after,
			     .row = t->row,
			     .owed = t->deferred };

	if (t->disturbed || !(t->change.keep || planner_follows(c, t)))
		return;
	memo.standing = t->cover;
	if (t->raised_floor)
		memo.view.floor = t->top;
	/* On a cluster a hint finds its memo for as long as the wake row allows the short path. */
	memo.until_us =
		mono + (t->change.keep || !store_serial(c->store) ? WAKE_MARGIN_US : UNPLANNED_US);
	if (t->deferred) {
		memo.derived = t->memo ? t->memo->derived : t->view;
		memo.until_us = mono + t->change.defer_us;
		if (t->owed && t->memo && t->memo->until_us < memo.until_us)
			memo.until_us = t->memo->until_us;
	}
	if (t->change.keep_until_forgotten) { /* in time to delete the row before it is due */
		memo.spends = true;
		memo.until_us = mono + t->cover.due_at - c->now_us - WAKE_MARGIN_US;
	}
	memos_put(c->store->memos, &memo);
}
