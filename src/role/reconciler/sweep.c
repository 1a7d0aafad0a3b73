#include "role/reconciler/sweep.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/log.h"
#include "planning/batch.h"
#include "planning/wanted.h"
#include "role/reconciler/shared_orders.h"
#include "service/op_log.h"
#include "service/recovery.h"
#include "store/derive.h"
#include "store/totals_keeper.h"

#define RECOUNT_DELAY_US (5 * US_PER_S)
#define KEEP_POSITION_US (5 * US_PER_S) /* a successor repeats at most so much of a sweep */
#define PART             100            /* CIDs of a step that are looked at together */

struct sweep {
	struct reconciler_options options;
	struct replanner *replanner;
	struct arena *mem; /* of one step */
	struct orphan_walk *orphans;
	uint64_t shards;             /* a contiguous range, or none */
	struct sweep_orders *orders; /* if this process has the store to itself */
	struct shared_orders shared; /* otherwise */
	struct sweep_count *count;
	bool sweeping, resumed;
	struct sweep_kind kind; /* of the running sweep; none runs: all false */
	bool sweep_again;       /* a peer came, too late for a part of the sweep or for all of it */
	struct buf again_to;    /* the end of that part; empty: all */
	struct buf stop;        /* where the running one ends; empty: at the last CID */
	struct buf position;
	bool thorough, thorough_next; /* a sweep checks the derived rows of every CID */
	uint64_t turn;                /* otherwise this selects the CIDs */
	int64_t sweep_at;             /* mono; the next sweep */
	int64_t pace_at;              /* mono; the next batch of the running one */
	int64_t keep_at;              /* mono; the next write of its position to a cluster store */
	struct sweep_work work;       /* of this step */
	int64_t began_at;             /* mono; when this process began or resumed the sweep */
	double began_share;           /* that was done by then */
	bool sees_all, has_seen_all;  /* every CID of the current shards */
	uint64_t imports_seen;
	int64_t recount_at; /* mono; 0: the counts need none */
	/* idempotency keys, after a sweep */
	struct arena *keys_mem[2]; /* the row that ends one page is kept for the next */
	const void *keys_after;
	unsigned keys_page;
	bool sweeping_keys;
	/* totals of owners, after a sweep */
	bool sweeping_totals;
	int64_t totals_at; /* mono; before that there is nothing to count */
	struct totals_walk *totals;
	struct totals_keeper *keeper; /* of totals that are in doubt */
	int64_t keeper_at;            /* mono */
	/* shared with other threads */
	_Atomic uint64_t imports; /* noted, unless the store is shared */
	pthread_mutex_t lock;
	struct reconciler_state state; /* without what is counted */
};

static bool is_shared(const struct sweep *sw)
{
	return sw->options.replan.shards.owned != NULL;
}

/* Jobs that do not go by CID run where shard 0 is. */
static bool runs_singletons(const struct sweep *sw)
{
	return sw->shards & 1;
}

struct sweep *sweep_new(const struct reconciler_options *options, struct replanner *replanner,
			struct arena *step_mem)
{
	struct sweep *sw = xcalloc(1, sizeof(*sw));

	sw->options = *options;
	sw->replanner = replanner;
	sw->mem = step_mem;
	sw->orphans = orphan_walk_new(options->replan.store);
	sw->totals = totals_walk_new(options->replan.store, true);
	sw->keeper = totals_keeper_new(options->replan.store);
	sw->orders = sweep_orders_new(options->replan.store);
	sw->shared.store = options->replan.store;
	sw->count = sweep_count_new(options->replan.store, options->replan.clock);
	sw->turn = (uint64_t)(clock_wall_us(options->replan.clock) / options->sweep_us);
	sw->keys_mem[0] = arena_new();
	sw->keys_mem[1] = arena_new();
	pthread_mutex_init(&sw->lock, NULL);
	return sw;
}

void sweep_free(struct sweep *sw)
{
	orphan_walk_free(sw->orphans);
	totals_walk_free(sw->totals);
	totals_keeper_free(sw->keeper);
	sweep_orders_free(sw->orders);
	sweep_count_free(sw->count);
	buf_free(&sw->position);
	buf_free(&sw->again_to);
	buf_free(&sw->stop);
	arena_free(sw->keys_mem[0]);
	arena_free(sw->keys_mem[1]);
	pthread_mutex_destroy(&sw->lock);
	xfree(sw);
}

void sweep_state(struct sweep *sw, struct reconciler_state *out)
{
	pthread_mutex_lock(&sw->lock);
	*out = sw->state;
	pthread_mutex_unlock(&sw->lock);
	sweep_count_read(sw->count, &out->totals, &out->swept_at);
}

struct sweep_count *sweep_counts(struct sweep *sw)
{
	return sw->count;
}

bool sweep_order(struct sweep *sw, bool rebalance, bool force, struct err *err)
{
	if (is_shared(sw))
		return shared_orders_give(sw->options.replan.store, rebalance, force, err);
	return sweep_orders_give(sw->orders, rebalance, force, err);
}

bool sweep_note_import(struct sweep *sw, struct err *err)
{
	sw->imports++;
	return !is_shared(sw) || shared_orders_note_import(sw->options.replan.store, err);
}

void sweep_recount_soon(struct sweep *sw)
{
	sw->recount_at = clock_mono_us(sw->options.replan.clock) + RECOUNT_DELAY_US;
}

bool sweep_poll_orders(struct sweep *sw, bool is_first, struct err *err)
{
	uint64_t imports;

	if (is_shared(sw) && !shared_orders_poll(&sw->shared, err))
		return false;
	imports = is_shared(sw) ? sw->shared.imports : sw->imports;
	/* A whole sweep follows the first poll anyway. */
	if (imports != sw->imports_seen && !is_first) {
		sweep_count_doubt(sw->count);
		sweep_recount_soon(sw);
	}
	sw->imports_seen = imports;
	return true;
}

void sweep_make_thorough(struct sweep *sw)
{
	sw->thorough_next = true;
}

void sweep_repeat(struct sweep *sw)
{
	sw->thorough |= sw->thorough_next;
	sw->stop.len = sw->again_to.len = 0;
	if (sw->sweeping)
		buf_add_slice(&sw->again_to, buf_slice(&sw->position));
	sw->sweep_again |= !sw->sweeping || sw->again_to.len > 0;
}

bool sweep_has_seen_all(const struct sweep *sw)
{
	return sw->has_seen_all;
}

/* The sweep that runs from now on. */
static void set_kind(struct sweep *sw, const struct sweep_kind *kind)
{
	sw->kind = *kind;
	replanner_rebalance(sw->replanner, kind->rebalance);
	replanner_force(sw->replanner, kind->force);
}

/* How much of the owned shards lies before the sweep's position. */
static double share_done(const struct sweep *sw)
{
	const double shard = 1 << (BUCKET_BITS - SHARD_BITS);
	double bucket = sw->position.len > 0 ? sweep_position_bucket(buf_slice(&sw->position)) : 0;
	double share =
		(bucket / shard - __builtin_ctzll(sw->shards)) / __builtin_popcountll(sw->shards);

	return share > 0 ? share : 0;
}

static void note_progress(struct sweep *sw, double share)
{
	double elapsed_us = (double)(clock_mono_us(sw->options.replan.clock) - sw->began_at);
	struct sweep_progress *progress = &sw->state.progress;

	pthread_mutex_lock(&sw->lock);
	progress->runs = sw->sweeping;
	progress->share = sw->sweeping ? share : 0;
	if (share > sw->began_share)
		progress->expected_us = (int64_t)(elapsed_us / (share - sw->began_share));
	pthread_mutex_unlock(&sw->lock);
}

static void begin_progress(struct sweep *sw)
{
	sw->began_at = clock_mono_us(sw->options.replan.clock);
	sw->began_share = share_done(sw);
	note_progress(sw, sw->began_share);
}

/* Goes on where the process before this one was.  A whole sweep follows: a peer may have come since this
 * one began, and only a whole sweep corrects the counts of copies. */
bool sweep_resume(struct sweep *sw, struct err *err)
{
	struct sweep_kind kind = { 0 };
	const struct slice *at;

	if (sw->resumed)
		return true;
	if (!sweep_count_resume(sw->count, sw->shards, sw->mem, err) ||
	    !(is_shared(sw) ? shared_orders_resume(&sw->shared, sw->shards, &at, sw->mem, err)
			    : sweep_orders_resume(sw->orders, &kind, &at, sw->mem, err)))
		return false;
	sw->resumed = true;
	set_kind(sw, &kind);
	sw->sweeping = at != NULL;
	if (!at)
		return true;
	buf_add_slice(&sw->position, *at);
	sw->sweep_again = true;
	begin_progress(sw);
	return true;
}

/* With other shards it starts over, because their former owner may have left anything undone. */
void sweep_select_shards(struct sweep *sw, uint64_t shards)
{
	sw->shards = shards;
	sw->resumed = sw->sweeping = sw->sweep_again = sw->sweeping_keys = sw->sweeping_totals =
		false;
	sw->position.len = sw->again_to.len = sw->stop.len = 0;
	sw->sweep_at = 0;
	sw->keys_after = NULL;
	sw->sees_all = sw->has_seen_all = false;
	totals_walk_select(sw->totals, shards);
}

/* The position just before the first owned shard; empty for shard 0. */
static void rewind_position(struct sweep *sw)
{
	uint32_t first = (uint32_t)__builtin_ctzll(sw->shards) << (BUCKET_BITS - SHARD_BITS);

	sw->position.len = 0;
	if (first > 0)
		buf_add_slice(&sw->position, store_position_after(first - 1, sw->mem));
}

struct page {
	struct sweep *sw;
	struct batch *batch;   /* what is to be looked at */
	struct cid_view *idle; /* there is nothing to do about those if their rows are right */
	size_t n_idle, cap_idle;
	struct arena *mem; /* for one CID */
	struct buf position;
	size_t n;
	bool more; /* CIDs behind them */
};

/* A sweep reads in chunks, and seldom has anything to write. */
static size_t sweep_max(const struct sweep *sw)
{
	return sw->options.sweep_max > 0 ? sw->options.sweep_max : sw->options.batch_max;
}

static void count_swept(struct sweep *sw, size_t wrong)
{
	pthread_mutex_lock(&sw->lock);
	sw->state.repaired += wrong;
	sw->state.swept++;
	pthread_mutex_unlock(&sw->lock);
}

/* One in so many CIDs has its derived rows checked.  A restored cluster may have any of them wrong. */
static unsigned index_share(const struct sweep *sw)
{
	bool all = sw->thorough || sw->kind.rebalance || sw->kind.force ||
		   store_is_atomic(sw->options.replan.store) ||
		   replanner_is_restored(sw->replanner);

	return all || sw->options.index_share == 0 ? 1 : sw->options.index_share;
}

/* An empty view always has its turn, so that its floor can go.  So has one that was written by a
 * clock that was ahead: the wake row that covers an unfinished change is due only by that clock. */
static bool has_index_turn(const struct sweep *sw, const struct cid_view *view, uint32_t bucket)
{
	return view->n_facts + view->n_copies == 0 || (bucket + sw->turn) % index_share(sw) == 0 ||
	       view_version(view) > (uint64_t)clock_wall_us(sw->options.replan.clock);
}

/* What cannot be judged is looked at in the way that tells what is wrong. */
static bool sweep_cid(void *ctx, const struct cid_view *view, struct slice position, bool read_ends)
{
	struct page *s = ctx;
	size_t most = sweep_max(s->sw);
	struct arena *kept = s->sw->mem;
	struct err err;
	bool idle;

	if (!(s->sw->shards >> bucket_shard(sweep_position_bucket(position)) & 1))
		return false;
	arena_reset(s->mem);
	if (!replan_is_idle(s->sw->replanner, view, s->mem, &idle, &err) || !idle) {
		batch_set_swept(s->batch, batch_add(s->batch, view->cid));
	} else if (has_index_turn(s->sw, view, sweep_position_bucket(position))) {
		s->idle = arena_grow(kept, s->idle, s->n_idle, &s->cap_idle, sizeof(*s->idle));
		s->idle[s->n_idle++] = store_keep_view(view, kept);
	} else {
		replanner_saw_idle(s->sw->replanner);
		count_swept(s->sw, 0);
	}
	sweep_count_meet(s->sw->count, position, view, replanner_removed_peers(s->sw->replanner));
	s->position.len = 0;
	buf_add_slice(&s->position, position);
	s->n++;
	/* Rather a smaller page than a second read for a few more. */
	s->more = s->n >= most || (read_ends && s->n >= most / 2);
	return !s->more;
}

/* Nearly all are in order: of those the facts and copies were read once, by the scan. */
static void judge_idle(struct page *s)
{
	struct sweep *sw = s->sw;
	bool *in_order = arena_new_array(sw->mem, bool, s->n_idle);

	store_in_order(sw->options.replan.store, s->idle, s->n_idle, in_order);
	for (size_t i = 0; i < s->n_idle; i++) {
		if (in_order[i]) {
			replanner_saw_idle(sw->replanner);
			count_swept(sw, 0);
		} else {
			batch_set_swept(s->batch, batch_add(s->batch, s->idle[i].cid));
		}
	}
}

static bool repair_all(struct sweep *sw, const struct replan_item *items, size_t n, struct err *err)
{
	size_t *wrong = arena_new_array(sw->mem, size_t, n);

	if (!replan_repair(sw->options.replan.store, items, n, wrong, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (wrong[i] > 0)
			log_warn("the periodic check repaired %zu index rows of a CID", wrong[i]);
		count_swept(sw, wrong[i]);
	}
	return true;
}

static bool look_at_items(struct sweep *sw, const struct replan_item *items, size_t n,
			  struct err *err)
{
	size_t some;

	for (size_t i = 0; i < n; i += some) {
		some = n - i < PART ? n - i : PART;
		if (!repair_all(sw, items + i, some, err) ||
		    !replan(sw->replanner, items + i, some, err))
			return false;
	}
	return true;
}

/* A page of the idempotency keys that are over. */
static bool step_keys(struct sweep *sw, struct err *err)
{
	struct arena *mem = sw->keys_mem[sw->keys_page ^ 1];
	const struct documents docs = { .store = sw->options.replan.store,
					.clock = sw->options.replan.clock };
	enum hold hold;

	if (!recovery_hold(&docs, WORK_RETENTION, &hold, err))
		return false;
	if (hold) {
		sw->sweeping_keys = false;
		return true;
	}
	arena_reset(mem);
	if (!op_log_sweep(sw->options.replan.store, clock_wall_us(sw->options.replan.clock),
			  sw->options.batch_max, mem, &sw->keys_after, err))
		return false;
	sw->work.pages++;
	sw->keys_page ^= 1;
	sw->sweeping_keys = sw->keys_after != NULL;
	return true;
}

static bool end_sweep(struct sweep *sw, bool *busy, struct err *err)
{
	if (!(is_shared(sw) ? shared_orders_end(&sw->shared, err)
			    : sweep_orders_end(sw->orders, &sw->kind, busy, sw->mem, err)))
		return false;
	if (*busy)
		return true;
	sweep_count_page(sw->count, true);
	sweep_count_end(sw->count);
	sw->sweeping = sw->thorough = false;
	sw->has_seen_all |= sw->sees_all && sw->stop.len == 0;
	note_progress(sw, sw->stop.len == 0 ? 1 : share_done(sw));
	set_kind(sw, &(struct sweep_kind){ 0 });
	sw->position.len = 0;
	sw->sweep_at = clock_mono_us(sw->options.replan.clock) + sw->options.sweep_us;
	sw->sweeping_keys = runs_singletons(sw);
	sw->sweeping_totals = true;
	return true;
}

/* On a cluster store that is a conditional write, which is too slow for every page. */
static bool keep_position(struct sweep *sw, struct err *err)
{
	const int64_t now_us = clock_mono_us(sw->options.replan.clock);

	if (now_us < sw->keep_at)
		return true;
	if (!store_is_atomic(sw->options.replan.store))
		sw->keep_at = now_us + KEEP_POSITION_US;
	if (is_shared(sw))
		return shared_orders_keep(&sw->shared, buf_slice(&sw->position), err);
	return sweep_orders_keep(sw->orders, &sw->kind, buf_slice(&sw->position), sw->mem, err);
}

/* From `at` on; empty: there was nothing behind where it was. */
static bool go_on(struct sweep *sw, struct slice at, struct err *err)
{
	if (at.len > 0) {
		sw->position.len = 0;
		buf_add_slice(&sw->position, at);
	}
	note_progress(sw, share_done(sw));
	sweep_count_page(sw->count, true);
	return keep_position(sw, err);
}

static bool is_behind(const struct buf *position, const struct buf *stop)
{
	return stop->len > 0 && memcmp(position->ptr, stop->ptr, STORE_POSITION_BUCKET) > 0;
}

/* A row whose truth is gone is met by nobody who goes by CID.  Few of a step: each costs half of
 * what a CID does, and there are some of each CID. */
static bool remove_orphans(struct sweep *sw, struct err *err)
{
	size_t removed;
	bool ok;

	sw->work.orphans = sweep_orphans(sweep_max(sw), index_share(sw));
	ok = orphan_walk_step(sw->orphans, sw->work.orphans, &removed, err);
	pthread_mutex_lock(&sw->lock);
	sw->state.repaired += removed;
	pthread_mutex_unlock(&sw->lock);
	return ok;
}

static bool totals_due(const struct sweep *sw)
{
	return sw->sweeping_totals && clock_mono_us(sw->options.replan.clock) >= sw->totals_at;
}

static bool step_totals(struct sweep *sw, struct err *err)
{
	struct totals_step step;
	bool ok = totals_walk_step(sw->totals, sweep_max(sw), &step, err);

	sw->work.pages++;
	sw->sweeping_totals = step.more;
	sw->totals_at = clock_mono_us(sw->options.replan.clock) + step.wait_us;
	pthread_mutex_lock(&sw->lock);
	sw->state.repaired += step.wrong;
	pthread_mutex_unlock(&sw->lock);
	return ok;
}

/* Returns when it is due again.  A failure does not hold up the rest of the step. */
static int64_t keep_totals(struct sweep *sw)
{
	size_t corrected;
	int64_t due_us;
	struct err err;

	if (!totals_keeper_step(sw->keeper, sw->shards, &corrected, &due_us, &err))
		log_err(LOG_WARN, &err, "the totals of an owner stay in doubt");
	pthread_mutex_lock(&sw->lock);
	sw->state.repaired += corrected;
	pthread_mutex_unlock(&sw->lock);
	return due_us;
}

static bool step_sweep(struct sweep *sw, struct err *err)
{
	CLEANUP(arena_free) struct arena *one = arena_new();
	struct page s = { .sw = sw, .batch = batch_new(sw->mem), .mem = one };
	const struct replan_item *items;
	bool ok, ends, busy = false;
	size_t n;

	sweep_count_read_begin(sw->count);
	ok = store_scan_readable(sw->options.replan.store, buf_slice(&sw->position), sweep_cid, &s,
				 err);
	sweep_count_read_end(sw->count, ok && !s.more);
	if (ok)
		judge_idle(&s);
	items = batch_items(s.batch, &n);
	sw->work = (struct sweep_work){ .pages = 1, .checked = s.n_idle, .replanned = n };
	ok = ok && look_at_items(sw, items, n, err);
	ends = !s.more || is_behind(&s.position, &sw->stop);
	if (ok && ends)
		ok = end_sweep(sw, &busy, err);
	if (ok && (!ends || busy)) /* the next step finds the end again */
		ok = go_on(sw, buf_slice(&s.position), err);
	sweep_count_page(sw->count, false);
	buf_free(&s.position);
	return ok;
}

static bool sweep_begins(const struct sweep *sw)
{
	const int64_t now_us = clock_mono_us(sw->options.replan.clock);

	if (is_shared(sw) ? sw->shared.waiting : sweep_orders_waiting(sw->orders))
		return true;
	if (sw->sweeping)
		return false;
	return sw->sweep_again || now_us >= (sw->recount_at != 0 ? sw->recount_at : sw->sweep_at);
}

/* From the first CID on, wherever another one was. */
static bool start_sweep(struct sweep *sw, struct err *err)
{
	struct sweep_kind kind = sw->kind;
	bool ordered, busy = false;
	struct sweep_totals totals;
	int64_t swept_at;

	if (!(is_shared(sw) ? shared_orders_begin(&sw->shared, &kind, &ordered, err)
			    : sweep_orders_begin(sw->orders, &kind, &ordered, &busy, sw->mem, err)))
		return false;
	if (busy)
		return true;
	pthread_mutex_lock(&sw->lock);
	sw->state.swept = 0;
	pthread_mutex_unlock(&sw->lock);
	if (ordered) /* who orders it knows the peers as they are now */
		replanner_forget_peers(sw->replanner);
	set_kind(sw, &kind);
	sw->sweeping = true;
	sw->thorough = ordered || sw->thorough_next;
	sw->thorough_next = false;
	sw->turn++;
	sw->stop.len = 0;
	sweep_count_read(sw->count, &totals, &swept_at);
	totals.is_current &= sw->recount_at == 0;
	if (!ordered && sw->sweep_again && totals.is_current)
		buf_add_slice(&sw->stop, buf_slice(&sw->again_to));
	sw->sweep_again = false;
	sw->recount_at = sw->keep_at = 0;
	sweep_count_begin(sw->count, sw->stop.len == 0);
	sw->sees_all = true;
	rewind_position(sw);
	begin_progress(sw);
	return true;
}

static bool reports_queue_up(const struct sweep *sw)
{
	struct bus_counters bus;

	bus_counters(sw->options.replan.bus, &bus);
	return bus.waiting[BUS_PIN_STATUS] >= sw->options.lanes * sw->options.batch_max;
}

/* Reports come first, and whatever wakes the role makes no pause shorter. */
static bool sweep_has_its_turn(const struct sweep *sw)
{
	const struct reconciler_options *o = &sw->options;
	int64_t now = clock_mono_us(o->replan.clock);

	if (now < sw->pace_at)
		return false;
	if (now >= sw->pace_at + SWEEP_PUT_OFF_US)
		return true;
	return !reports_queue_up(sw) && !(o->must_wait && o->must_wait(o->must_wait_ctx));
}

/* When it is to be looked at again whether it has. */
static int64_t next_turn(const struct sweep *sw)
{
	int64_t now = clock_mono_us(sw->options.replan.clock);

	return sw->pace_at >= now ? sw->pace_at : now + PUT_OFF_LOOK_US;
}

/* It, or what comes after it. */
static bool sweep_runs(const struct sweep *sw)
{
	return sw->sweeping || sw->sweeping_keys || totals_due(sw);
}

static bool sweep_on(struct sweep *sw, struct err *err)
{
	const struct sweep_pace pace = { sw->options.pace_us,
					 store_is_atomic(sw->options.replan.store)
						 ? 0
						 : sw->options.budget };
	bool sweeps = sw->sweeping, ok;

	if (!sweep_runs(sw) || !sweep_has_its_turn(sw))
		return true;
	sw->work = (struct sweep_work){ 0 };
	ok = (!sweeps || step_sweep(sw, err)) && (!sw->sweeping_keys || step_keys(sw, err)) &&
	     /* last: if these fail the rest has gone on */
	     (!sweeps || !runs_singletons(sw) || remove_orphans(sw, err)) &&
	     (!totals_due(sw) || step_totals(sw, err));
	sw->pace_at = clock_mono_us(sw->options.replan.clock) + sweep_pause_us(&sw->work, pace);
	return jobs_report(store_jobs(sw->options.replan.store), (struct job_run){ .job = "sweep" },
			   ok, err);
}

bool sweep_step(struct sweep *sw, struct err *err)
{
	sw->keeper_at = keep_totals(sw);
	sweep_count_keep(sw->count, sw->mem);
	if (sweep_begins(sw) && !start_sweep(sw, err))
		return false;
	return sweep_on(sw, err);
}

int64_t sweep_due(const struct sweep *sw, int64_t idle_us)
{
	if (sweep_runs(sw))
		return next_turn(sw);
	if (sweep_begins(sw)) /* it could not yet */
		return clock_mono_us(sw->options.replan.clock) + PUT_OFF_LOOK_US;
	return sw->recount_at == 0 && sw->sweep_at < idle_us ? sw->sweep_at : idle_us;
}

int64_t sweep_totals_due(const struct sweep *sw)
{
	const bool walk_waits = sw->sweeping_totals && !totals_due(sw);

	return walk_waits && sw->totals_at < sw->keeper_at ? sw->totals_at : sw->keeper_at;
}
