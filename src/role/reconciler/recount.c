#include "role/reconciler/recount.h"

#include <string.h>

#include "base/alloc.h"

struct recount_entry {
	struct recount_key key;
	struct copy_tally tally;
};

void recount_reset(struct recount *r)
{
	xfree(r->recent);
	*r = (struct recount){ 0 };
}

static bool is_before(struct recount_key a, struct recount_key b)
{
	return a.bucket != b.bucket ? a.bucket < b.bucket : a.hash < b.hash;
}

/* The index of the first entry that is not before `key`. */
static size_t lower_bound(const struct recount *r, struct recount_key key)
{
	size_t low = 0, high = r->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (is_before(r->recent[middle].key, key))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void add(struct recount *r, uint32_t bucket, const struct copy_counts *change)
{
	copy_counts_combine(&r->sum, change, 1);
	prefix_counts_note(&r->by_prefix, bucket, change);
}

/* The bucket that the scan is in keeps its entries: it may hold CIDs that are not counted yet. */
static void forget_oldest(struct recount *r)
{
	uint32_t keep_from;
	size_t gone;

	if (r->n < (size_t)2 * RECOUNT_RECENT || r->reached == 0)
		return;
	keep_from = r->recent[r->n - RECOUNT_RECENT].key.bucket;
	if (keep_from >= r->reached)
		keep_from = r->reached - 1;
	gone = lower_bound(r, (struct recount_key){ .bucket = keep_from });
	if (gone == 0)
		return;
	r->n -= gone;
	memmove(r->recent, r->recent + gone, r->n * sizeof(*r->recent));
	r->settled = keep_from;
}

static struct recount_entry *find_or_insert(struct recount *r, struct recount_key key)
{
	size_t i = lower_bound(r, key);

	if (i < r->n && !is_before(key, r->recent[i].key))
		return &r->recent[i];
	if (r->n == r->cap) {
		r->cap = r->cap > 0 ? 2 * r->cap : 64;
		r->recent = xrealloc(r->recent, r->cap * sizeof(*r->recent));
	}
	memmove(r->recent + i + 1, r->recent + i, (r->n - i) * sizeof(*r->recent));
	r->n++;
	r->recent[i] = (struct recount_entry){ .key = key };
	return &r->recent[i];
}

/* Some changes raise no version.  The sum orders most of those, and a tally that comes from a change always wins a tie. */
static bool is_newer(const struct copy_tally *tally, const struct copy_tally *than, bool is_change)
{
	if (tally->version != than->version)
		return tally->version > than->version;
	return is_change || tally->sum > than->sum;
}

static struct copy_counts replace(struct recount *r, struct recount_key key,
				  const struct copy_tally *tally, bool is_change)
{
	struct recount_entry *entry = find_or_insert(r, key);
	struct copy_counts change = tally->counts;

	if (!is_newer(tally, &entry->tally, is_change))
		return (struct copy_counts){ 0 };
	copy_counts_combine(&change, &entry->tally.counts, -1);
	entry->tally = *tally;
	add(r, key.bucket, &change);
	return change;
}

void recount_read_begin(struct recount *r)
{
	r->reading = true;
}

void recount_read_end(struct recount *r, bool last)
{
	r->reading = false;
	if (last)
		r->reached = RECOUNT_END;
	/* Changes that were reported beyond the end of this read are seen by a later one. */
	while (r->n > 0 && r->recent[r->n - 1].key.bucket >= r->reached) {
		const struct recount_entry *entry = &r->recent[--r->n];
		struct copy_counts undo = { 0 };

		copy_counts_combine(&undo, &entry->tally.counts, -1);
		add(r, entry->key.bucket, &undo);
	}
	forget_oldest(r);
}

void recount_meet(struct recount *r, struct recount_key key, const struct copy_tally *seen)
{
	if (key.bucket < r->settled)
		return;
	if (key.bucket >= r->reached)
		r->reached = key.bucket + 1;
	replace(r, key, seen, false);
}

struct copy_counts recount_note(struct recount *r, struct recount_key key,
				const struct copy_counts *change, const struct copy_tally *result)
{
	struct copy_counts added = { 0 };

	if (key.bucket < r->settled) {
		add(r, key.bucket, change);
		return *change;
	}
	if (r->reading || key.bucket < r->reached)
		added = replace(r, key, result, !copy_counts_are_zero(change));
	if (!r->reading)
		forget_oldest(r);
	return added;
}
