#include "role/ttl/ttl.h"

#include <stdatomic.h>

#include "base/alloc.h"
#include "base/log.h"
#include "planning/batch.h"
#include "planning/wanted.h"
#include "service/recovery.h"

#define HELD_POLL_US (2 * US_PER_S) /* how soon a confirmed time is noticed */

enum phase {
	RESTING,
	ENDING,  /* what has expired */
	SHOWING, /* what is about to */
};

struct ttl {
	struct ttl_options options;
	struct replanner *replanner;
	int64_t scan_at;         /* mono; the next whole scan */
	int64_t scanned_to;      /* wall; what expired by then was seen by a whole scan; 0: never */
	int64_t ended_to;        /* wall; the same of any step */
	int64_t shown_to;        /* wall; what expires by then was shown as expiring */
	int64_t dropped_to;      /* hours before this are gone */
	uint64_t shards;         /* owned at the last step */
	int64_t saved_to;        /* wall; the cursor that was stored last */
	struct holds last_holds; /* what decides on expiry, as of the last step */
	_Atomic int64_t polls_until; /* mono */
	bool was_empty; /* at the last step, a cluster's queue had nothing within a scan */
	/* what is being read, a page in each step */
	enum phase phase;
	bool whole;          /* it ends what a whole scan does */
	int64_t began_at;    /* mono */
	int64_t from, until; /* wall */
	bool begun;          /* up to `last` it was read */
	struct ttl_row last;
	struct arena *last_mem;
};

struct ttl *ttl_new(const struct ttl_options *options)
{
	struct ttl *t = xcalloc(1, sizeof(*t));

	t->options = *options;
	t->replanner = replanner_new(&options->replan);
	t->last_mem = arena_new();
	return t;
}

void ttl_free(struct ttl *t)
{
	if (!t)
		return;
	replanner_free(t->replanner);
	arena_free(t->last_mem);
	xfree(t);
}

bool ttl_stir(struct ttl *t)
{
	const int64_t now = clock_mono_us(t->options.replan.clock);

	return atomic_exchange(&t->polls_until, now + WAKE_MARGIN_US) <= now;
}

typedef bool page_fn(struct ttl *t, const struct ttl_row *rows, size_t n, struct arena *mem,
		     struct err *err);

static void begin_reading(struct ttl *t, enum phase phase, int64_t from, int64_t until)
{
	t->phase = phase;
	t->from = from;
	t->until = until;
	t->begun = false;
}

/* Gives the next page of the rows that expire from `from` to `until`, both included, to `page`;
 * *more: it was full. */
static bool read_page(struct ttl *t, page_fn *page, bool *more, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ttl_row *rows;
	size_t n;

	*more = false;
	if (t->from > t->until)
		return true;
	if (!store_shard_expiries(t->options.replan.store, t->shards, t->from, t->until,
				  t->begun ? &t->last : NULL, t->options.batch_max, mem, &rows, &n,
				  err) ||
	    !page(t, rows, n, mem, err))
		return false;
	*more = n == t->options.batch_max;
	if (*more) {
		arena_reset(t->last_mem);
		t->last = rows[n - 1];
		t->last.cid = arena_copy(t->last_mem, t->last.cid);
		t->last.owner = arena_copy(t->last_mem, t->last.owner);
		t->begun = true;
	}
	return true;
}

/* Somebody looked at its request when it had expired: the steps up to `to` read all rows but those
 * that came late, by no more than a whole scan looks back. */
static bool was_met(const struct ttl *t, const struct ttl_row *row, int64_t to)
{
	int64_t there = to - 2 * t->options.scan_us;

	return row->expires_at <= to && there > 0 && row->rev < (uint64_t)there;
}

static bool end_page(struct ttl *t, const struct ttl_row *rows, size_t n, struct arena *mem,
		     struct err *err)
{
	int64_t now = clock_wall_us(t->options.replan.clock);
	int64_t met_to = t->ended_to < now ? t->ended_to : now; /* the clock was set back */
	struct batch *batch = batch_new(mem);
	const struct replan_item *items;
	size_t n_items;

	for (size_t i = 0; i < n; i++)
		if (!was_met(t, &rows[i], met_to))
			batch_add(batch, rows[i].cid);
	items = batch_items(batch, &n_items);
	return replan(t->replanner, items, n_items, err);
}

/* The status depends on the time: it is derived anew. */
static bool show_page(struct ttl *t, const struct ttl_row *rows, size_t n, struct arena *mem,
		      struct err *err)
{
	struct batch *batch = batch_new(mem);
	const struct replan_item *items;
	size_t n_items;

	for (size_t i = 0; i < n; i++)
		batch_add(batch, rows[i].cid);
	items = batch_items(batch, &n_items);
	return replan_repair(t->options.replan.store, items, n_items,
			     arena_new_array(mem, size_t, n_items), err);
}

/* Two scans before the last one that was whole: rows may be late, clocks off.  After a start
 * without a stored cursor all there is: nobody knows for how long no process ran. */
static int64_t scan_from(const struct ttl *t, int64_t now)
{
	int64_t seen_to = t->scanned_to < now ? t->scanned_to : now; /* the clock was set back */

	return seen_to - 2 * t->options.scan_us;
}

static void begin_to_end(struct ttl *t, int64_t now, int64_t mono)
{
	t->whole = mono >= t->scan_at;
	t->began_at = mono;
	begin_reading(t, ENDING, t->whole ? scan_from(t, now) : t->ended_to + 1, now);
}

/* What is made nearer to its expiry than one scan is shown so from its first moment. */
static void begin_to_show(struct ttl *t)
{
	int64_t from = t->shown_to > t->until ? t->shown_to : t->until;

	t->ended_to = t->until;
	if (t->whole) {
		t->scanned_to = t->until;
		t->scan_at = t->began_at + t->options.scan_us;
	}
	begin_reading(t, SHOWING, from + 1, t->until + t->options.scan_us);
}

/* When the next expiry after `seen` is due that the queue holds now; `later` if none is before
 * that. */
static bool next_expiry(struct ttl *t, int64_t seen, int64_t later, int64_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ttl_row *rows;
	size_t n;

	if (!store_shard_expiries(t->options.replan.store, t->shards, seen + 1, later, NULL, 1, mem,
				  &rows, &n, err))
		return false;
	*out = n > 0 ? rows[0].expires_at : later;
	return true;
}

/* Hours that nobody reads any more.  Shards that have fallen behind keep theirs. */
static bool drop_old(struct ttl *t, int64_t now, struct err *err)
{
	struct store *store = t->options.replan.store;
	int64_t before = now - US_PER_DAY, handled = before;

	if (!(t->shards & 1) || now - t->dropped_to <= US_PER_DAY + US_PER_H)
		return true;
	if (store_has_queue_cursors(store) &&
	    !store_queue_cursor(store, TABLE_PIN_TTL_QUEUE, SHARDS_ALL, &handled, err))
		return false;
	if (!store_drop_expiries(
		    store, (handled < before ? handled : before) - 2 * t->options.scan_us, err))
		return false;
	t->dropped_to = before;
	return true;
}

/* After gaining a shard, starts again from the oldest stored cursor. */
static bool follow_shards(struct ttl *t, struct err *err)
{
	uint64_t owned = shards_owned(&t->options.shards);

	if (owned & ~t->shards) {
		if (!store_queue_cursor(t->options.replan.store, TABLE_PIN_TTL_QUEUE, owned,
					&t->scanned_to, err))
			return false;
		t->saved_to = t->scanned_to;
		t->ended_to = t->shown_to = 0;
		t->scan_at = INT64_MIN;
		t->phase = RESTING;
	}
	t->shards = owned;
	return true;
}

static bool save_cursor(struct ttl *t, struct err *err)
{
	if (t->saved_to != t->scanned_to &&
	    !store_set_queue_cursor(t->options.replan.store, TABLE_PIN_TTL_QUEUE, t->shards,
				    t->scanned_to, err))
		return false;
	t->saved_to = t->scanned_to;
	return true;
}

/* Between two scans of a cluster's queue, one read shows that nothing has to be ended or shown. */
static bool skip_if_empty(struct ttl *t, int64_t now, int64_t mono, bool *skipped, struct err *err)
{
	const int64_t horizon = now + t->options.scan_us;
	int64_t next;

	*skipped = false;
	if (t->phase != RESTING || mono >= t->scan_at)
		return true;
	if (!t->was_empty || now < t->ended_to)
		return true;
	if (!next_expiry(t, t->ended_to, horizon + 1, &next, err))
		return false;
	*skipped = next > horizon;
	if (*skipped) {
		t->ended_to = now;
		t->shown_to = horizon;
	}
	return true;
}

/* A new pin may expire before the next scan. */
static int64_t rest_until(const struct ttl *t, int64_t mono, int64_t next_expiry_us)
{
	const int64_t due = next_expiry_us < t->scan_at ? next_expiry_us : t->scan_at;
	const bool polls =
		t->options.is_stirred ? mono < t->polls_until : t->options.shards.owned != NULL;

	if (polls && mono + QUEUE_IDLE_POLL_US < due)
		return mono + QUEUE_IDLE_POLL_US;
	return due;
}

/* Whether the cached view of the nodes may be from before a confirmation of the clock, or from restore
 * mode.  It is not dropped for each new trusted time, because running passes would keep their wake
 * rows, and their owners would be recounted. */
static bool view_may_hold_expiry(const struct ttl *t, const struct holds *holds, int64_t now_us)
{
	if (t->last_holds.expiry_seen_at == 0 && holds->expiry_seen_at != 0)
		return true;
	return holds_reason(&t->last_holds, WORK_EXPIRY, now_us) != NOT_HELD;
}

bool ttl_step(struct ttl *t, int64_t *due_us, struct err *err)
{
	struct clock *clock = t->options.replan.clock;
	int64_t now = clock_wall_us(clock), mono = clock_mono_us(clock), next;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;
	bool more = false, skipped, view_is_outdated;

	*due_us = mono;
	if (!follow_shards(t, err) ||
	    !recovery_read(&(struct documents){ t->options.replan.store, clock }, mem, &holds, err))
		return false;
	view_is_outdated = view_may_hold_expiry(t, &holds, now);
	t->last_holds = (struct holds){ .restored_at = holds.restored_at,
					.expiry_seen_at = holds.expiry_seen_at,
					.max_gap_us = holds.max_gap_us };
	if (holds_reason(&holds, WORK_EXPIRY, now)) {
		*due_us = mono + HELD_POLL_US;
		return true;
	}
	if (view_is_outdated)
		replanner_forget_peers(t->replanner);
	if (!skip_if_empty(t, now, mono, &skipped, err))
		return false;
	if (skipped) {
		*due_us = rest_until(t, mono, INT64_MAX);
		return true;
	}
	if (t->phase == RESTING)
		begin_to_end(t, now, mono);
	if (t->phase == ENDING) {
		if (!read_page(t, end_page, &more, err))
			return false;
		if (more)
			return true;
		begin_to_show(t);
	}
	if (!read_page(t, show_page, &more, err))
		return false;
	if (more)
		return true;
	t->shown_to = t->until;
	t->phase = RESTING;
	if (!save_cursor(t, err) ||
	    (!holds_reason(&holds, WORK_RETENTION, now) && !drop_old(t, now, err)) ||
	    !next_expiry(t, t->ended_to, now + t->options.scan_us, &next, err))
		return false;
	t->was_empty = store_has_queue_cursors(t->options.replan.store) &&
		       next == now + t->options.scan_us;
	*due_us = rest_until(t, mono, mono + (next - now));
	return true;
}
