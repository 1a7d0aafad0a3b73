#include "role/reconciler/sweep_count.h"

#include <endian.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/log.h"
#include "role/reconciler/recent_drift.h"
#include "role/reconciler/recount.h"
#include "role/reconciler/sweep_orders.h"

#define KEEP_US US_PER_MIN /* between two times that the totals are kept */
#define NUMBERS 5          /* of the row */

struct sweep_count {
	struct store *store;
	struct clock *clock;
	uint64_t shards; /* that are counted */
	/* of the running sweep */
	uint32_t swept_cids[SPREAD_SLOTS];
	struct buf page_slots; /* of the CIDs of the page, 16 bits each */
	int64_t keep_at;       /* mono */
	/* shared with other threads */
	pthread_mutex_t lock;
	struct sweep_totals totals;
	int64_t swept_at;
	struct recount recount;         /* of the last whole sweep */
	uint64_t recounted;             /* its shards; 0 if the last sweep was not whole */
	bool recount_ended;             /* the totals are its result */
	bool changed;                   /* totals that are not kept yet */
	uint32_t cids[SPREAD_SLOTS];    /* of the last whole sweep */
	int64_t cids_at;                /* wall */
	struct prefix_counts by_prefix; /* breakdown of the totals */
	struct recent_drift recent;
};

struct sweep_count *sweep_count_new(struct store *store, struct clock *clock)
{
	struct sweep_count *count = xcalloc(1, sizeof(*count));

	count->store = store;
	count->clock = clock;
	pthread_mutex_init(&count->lock, NULL);
	return count;
}

void sweep_count_free(struct sweep_count *count)
{
	if (!count)
		return;
	buf_free(&count->page_slots);
	recount_reset(&count->recount);
	recent_drift_free(&count->recent);
	pthread_mutex_destroy(&count->lock);
	xfree(count);
}

void sweep_count_read(struct sweep_count *count, struct sweep_totals *totals, int64_t *swept_at)
{
	pthread_mutex_lock(&count->lock);
	recent_drift_age(&count->recent, clock_mono_us(count->clock));
	*totals = count->totals;
	totals->recently_missing = (uint64_t)count->recent.missing;
	totals->recently_surplus = (uint64_t)count->recent.surplus;
	*swept_at = count->swept_at;
	pthread_mutex_unlock(&count->lock);
}

void sweep_count_cids(struct sweep_count *count, struct spread_counts *out)
{
	pthread_mutex_lock(&count->lock);
	memcpy(out->cids, count->cids, sizeof(out->cids));
	out->cids_at = count->cids_at;
	pthread_mutex_unlock(&count->lock);
}

void sweep_count_prefixes(struct sweep_count *count, struct prefix_counts *out)
{
	pthread_mutex_lock(&count->lock);
	*out = count->by_prefix;
	pthread_mutex_unlock(&count->lock);
}

/* What is counted is what was met, in passing: it may be off by what changed just then. */
static uint64_t changed_by(uint64_t n, int64_t by)
{
	return by < 0 && (uint64_t)-by > n ? 0 : n + (uint64_t)by;
}

static void change_totals(struct sweep_totals *totals, const struct copy_counts *by)
{
	totals->desired = changed_by(totals->desired, by->desired);
	totals->actual = changed_by(totals->actual, by->actual);
	totals->missing = changed_by(totals->missing, by->missing);
	totals->surplus = changed_by(totals->surplus, by->surplus);
}

void sweep_count_note(struct sweep_count *count, struct slice cid, const struct copy_counts *change,
		      const struct copy_tally *result)
{
	const struct recount_key key = { store_bucket(count->store, cid), slice_hash(cid) };
	struct copy_counts by = *change;

	pthread_mutex_lock(&count->lock);
	if (count->recounted >> bucket_shard(key.bucket) & 1) {
		const struct copy_counts added = recount_note(&count->recount, key, change, result);

		if (count->recount_ended) /* the sweep may have seen the change */
			by = added;
	}
	change_totals(&count->totals, &by);
	recent_drift_note(&count->recent, (uint64_t)key.bucket << 32 | slice_hash(cid), change,
			  clock_mono_us(count->clock));
	prefix_counts_apply(&count->by_prefix, key.bucket, &by);
	count->changed |= !copy_counts_are_zero(&by);
	pthread_mutex_unlock(&count->lock);
}

/* ---- what is kept ------------------------------------------------------------------ */

static const struct job_cursor kept = { .job = SLICE_LIT("swept") };

/* The row is for the whole store.  The keyed hash spreads copies evenly over the shards. */
static uint64_t for_all_shards(const struct sweep_count *count, uint64_t n)
{
	return n * SHARDS / (unsigned)__builtin_popcountll(count->shards);
}

static uint64_t for_own_shards(const struct sweep_count *count, uint64_t stored)
{
	return be64toh(stored) * (unsigned)__builtin_popcountll(count->shards) / SHARDS;
}

static bool write_row(struct sweep_count *count, const struct sweep_totals *totals, int64_t at_us,
		      struct arena *mem, struct err *err)
{
	const uint64_t numbers[NUMBERS] = {
		htobe64(for_all_shards(count, totals->desired)),
		htobe64(for_all_shards(count, totals->actual)),
		htobe64(for_all_shards(count, totals->missing)),
		htobe64(for_all_shards(count, totals->surplus)),
		htobe64((uint64_t)at_us),
	};
	struct job_cursor row = kept;
	const void *old;
	bool done;

	row.position = SLICE_OF(numbers, sizeof(numbers));
	row.epoch = (uint64_t)totals->counted_at;
	return store_row(count->store, TABLE_JOB_CURSOR, &kept, mem, &old, err) &&
	       store_swap_row(count->store, TABLE_JOB_CURSOR, old, &row, &done, err);
}

void sweep_count_doubt(struct sweep_count *count)
{
	sweep_count_begin(count, false);
	pthread_mutex_lock(&count->lock);
	count->totals.is_current = false;
	pthread_mutex_unlock(&count->lock);
}

bool sweep_count_resume(struct sweep_count *count, uint64_t shards, struct arena *mem,
			struct err *err)
{
	const struct job_cursor *row;
	uint64_t numbers[NUMBERS];
	const void *found;

	count->shards = shards;
	sweep_count_doubt(count);
	if (!store_row(count->store, TABLE_JOB_CURSOR, &kept, mem, &found, err))
		return false;
	row = found;
	if (!row || row->position.len != sizeof(numbers))
		return true;
	memcpy(numbers, row->position.ptr, sizeof(numbers));
	pthread_mutex_lock(&count->lock);
	count->totals = (struct sweep_totals){
		.desired = for_own_shards(count, numbers[0]),
		.actual = for_own_shards(count, numbers[1]),
		.missing = for_own_shards(count, numbers[2]),
		.surplus = for_own_shards(count, numbers[3]),
		.counted_at = (int64_t)row->epoch,
	};
	count->swept_at = (int64_t)be64toh(numbers[4]);
	prefix_counts_estimate(&count->by_prefix, be64toh(numbers[0]));
	for (unsigned i = 0; i < METRIC_PREFIXES; i++)
		if (!(shards >> (i * SHARDS / METRIC_PREFIXES) & 1))
			count->by_prefix.desired[i] = 0;
	pthread_mutex_unlock(&count->lock);
	return true;
}

/* What is lost of it the next sweep finds. */
void sweep_count_keep(struct sweep_count *count, struct arena *mem)
{
	struct sweep_totals totals;
	struct err err;
	int64_t swept_at;
	bool changed;

	if (!(count->shards & 1) || clock_mono_us(count->clock) < count->keep_at)
		return;
	pthread_mutex_lock(&count->lock);
	totals = count->totals;
	swept_at = count->swept_at;
	changed = count->changed;
	count->changed = false;
	pthread_mutex_unlock(&count->lock);
	if (!changed)
		return;
	count->keep_at = clock_mono_us(count->clock) + KEEP_US;
	if (write_row(count, &totals, swept_at, mem, &err))
		return;
	log_err(LOG_WARN, &err, "cannot save the sweep counts");
	pthread_mutex_lock(&count->lock);
	count->changed = true;
	pthread_mutex_unlock(&count->lock);
}

/* ---- a sweep ----------------------------------------------------------------------- */

void sweep_count_begin(struct sweep_count *count, bool whole)
{
	memset(count->swept_cids, 0, sizeof(count->swept_cids));
	pthread_mutex_lock(&count->lock);
	recount_reset(&count->recount);
	count->recounted = whole ? count->shards : 0;
	count->recount_ended = false;
	pthread_mutex_unlock(&count->lock);
}

void sweep_count_read_begin(struct sweep_count *count)
{
	pthread_mutex_lock(&count->lock);
	recount_read_begin(&count->recount);
	pthread_mutex_unlock(&count->lock);
}

void sweep_count_read_end(struct sweep_count *count, bool last)
{
	pthread_mutex_lock(&count->lock);
	recount_read_end(&count->recount, last);
	pthread_mutex_unlock(&count->lock);
}

void sweep_count_meet(struct sweep_count *count, struct slice at, const struct cid_view *view,
		      struct removed_peers removed)
{
	const struct recount_key key = { sweep_position_bucket(at), slice_hash(view->cid) };
	const struct copy_tally seen = copy_tally_of(view->copies, view->n_copies, removed);
	const uint16_t slot = (uint16_t)spread_slot(key.bucket);

	pthread_mutex_lock(&count->lock);
	recount_meet(&count->recount, key, &seen);
	pthread_mutex_unlock(&count->lock);
	buf_add(&count->page_slots, &slot, sizeof(slot));
}

static void add_slots(struct sweep_count *count)
{
	const struct buf *page = &count->page_slots;
	uint16_t slot;

	for (size_t i = 0; i < page->len; i += sizeof(slot)) {
		memcpy(&slot, page->ptr + i, sizeof(slot));
		count->swept_cids[slot]++;
	}
}

void sweep_count_page(struct sweep_count *count, bool done)
{
	if (done)
		add_slots(count);
	count->page_slots.len = 0;
}

void sweep_count_end(struct sweep_count *count)
{
	pthread_mutex_lock(&count->lock);
	count->swept_at = clock_wall_us(count->clock);
	if (count->recounted) {
		memcpy(count->cids, count->swept_cids, sizeof(count->cids));
		count->cids_at = count->swept_at;
		count->totals =
			(struct sweep_totals){ .counted_at = count->swept_at, .is_current = true };
		change_totals(&count->totals, &count->recount.sum);
		count->by_prefix = count->recount.by_prefix;
		prefix_counts_clamp(&count->by_prefix);
		count->recount_ended = count->changed = true;
	}
	pthread_mutex_unlock(&count->lock);
	count->keep_at = 0;
}
