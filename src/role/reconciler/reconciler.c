#include "role/reconciler/reconciler.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/log.h"
#include "planning/batch.h"
#include "planning/wanted.h"
#include "role/reconciler/known_peer.h"
#include "role/reconciler/replacer.h"
#include "role/reconciler/report_lane.h"
#include "role/reconciler/shared_orders.h"
#include "role/reconciler/walk.h"
#include "service/everywhere.h"
#include "service/op_log.h"
#include "service/recovery.h"
#include "store/derive.h"
#include "store/totals_keeper.h"
#include "store/upgrade_state.h"

#define PUT_OFF_LOOK_US  (10 * US_PER_MS)
#define RECOUNT_DELAY_US (5 * US_PER_S)
#define PART             100 /* CIDs of a step that are looked at together */

struct reconciler {
	struct reconciler_options options;
	struct node_views *own_views; /* if the options name none */
	struct replanner *replanner;
	struct report_lane *lanes[SHARDS];
	struct arena *mem; /* of one step */
	/* peers */
	struct known_peer *known;
	size_t n_known;
	uint64_t returns;     /* of peers, at the last look */
	int64_t peers_at;     /* mono */
	uint64_t peers_epoch; /* of the node views, from their last change on */
	int64_t hurry_at;     /* mono; the next check for deferred copies on leaving peers */
	struct walks *walks;
	struct replacer *replacer;
	/* sweep */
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
	struct sweep_work work;       /* of this step */
	int64_t began_at;             /* mono; when this process began or resumed the sweep */
	double began_share;           /* that was done by then */
	bool sees_all, has_seen_all;  /* every CID, with no server of the previous release left */
	uint64_t imports_seen;
	int64_t recount_at; /* mono; 0: the counts need none */
	/* idempotency keys, after a sweep */
	bool sweeping_keys;
	struct arena *keys_mem[2]; /* the row that ends one page is kept for the next */
	unsigned keys_page;
	const void *keys_after;
	/* totals of owners, after a sweep */
	bool sweeping_totals;
	int64_t totals_at; /* mono; before that there is nothing to count */
	struct totals_walk *totals;
	struct totals_keeper *keeper; /* of totals that are in doubt */
	/* shared with other threads */
	_Atomic uint64_t imports; /* noted, unless the store is shared */
	pthread_mutex_t lock;
	struct reconciler_state state; /* without what is counted */
};

static bool is_shared(const struct reconciler *r)
{
	return r->options.replan.shards.owned != NULL;
}

/* Jobs that do not go by CID run where shard 0 is. */
static bool runs_singletons(const struct reconciler *r)
{
	return r->shards & 1;
}

static void make_lanes(struct reconciler *r)
{
	struct reconciler_options *o = &r->options;

	o->lanes = o->lanes > 0 ? o->lanes : 1;
	assert(o->lanes <= SHARDS && !o->replan.role && !o->replan.spent);
	if (!o->replan.views)
		o->replan.views = r->own_views = node_views_new();
	o->replan.role = replan_role_new();
	o->replan.spent = spent_wakes_new(o->replan.views);
	for (unsigned i = 0; i < o->lanes; i++)
		r->lanes[i] = report_lane_new(
			&(struct report_lane_options){ .replan = o->replan,
						       .lane = { .index = i, .count = o->lanes },
						       .batch_max = o->batch_max,
						       .idle_us = o->peers_us });
}

struct reconciler *reconciler_new(const struct reconciler_options *options)
{
	struct reconciler *r = xcalloc(1, sizeof(*r));

	r->options = *options;
	make_lanes(r);
	r->replanner = replanner_new(&r->options.replan);
	r->walks = walks_new(options->replan.store, r->replanner, options->batch_max);
	r->replacer = replacer_new(options->unplaced, r->replanner, options->batch_max,
				   options->replan.policy->peers_refresh_us);
	r->orphans = orphan_walk_new(options->replan.store);
	r->totals = totals_walk_new(options->replan.store, true);
	r->keeper = totals_keeper_new(options->replan.store);
	r->orders = sweep_orders_new(options->replan.store);
	r->shared.store = options->replan.store;
	r->count = sweep_count_new(options->replan.store, options->replan.clock);
	r->turn = (uint64_t)(clock_wall_us(options->replan.clock) / options->sweep_us);
	r->mem = arena_new();
	r->keys_mem[0] = arena_new();
	r->keys_mem[1] = arena_new();
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void reconciler_free(struct reconciler *r)
{
	if (!r)
		return;
	walks_free(r->walks);
	replacer_free(r->replacer);
	orphan_walk_free(r->orphans);
	totals_walk_free(r->totals);
	totals_keeper_free(r->keeper);
	sweep_orders_free(r->orders);
	sweep_count_free(r->count);
	xfree(r->known);
	buf_free(&r->position);
	buf_free(&r->again_to);
	buf_free(&r->stop);
	replanner_free(r->replanner);
	for (unsigned i = 0; i < r->options.lanes; i++)
		report_lane_free(r->lanes[i]);
	spent_wakes_free(r->options.replan.spent);
	replan_role_free(r->options.replan.role);
	node_views_free(r->own_views);
	arena_free(r->keys_mem[0]);
	arena_free(r->keys_mem[1]);
	arena_free(r->mem);
	pthread_mutex_destroy(&r->lock);
	xfree(r);
}

void reconciler_state(struct reconciler *r, struct reconciler_state *out)
{
	pthread_mutex_lock(&r->lock);
	*out = r->state;
	pthread_mutex_unlock(&r->lock);
	for (unsigned i = 0; i < r->options.lanes; i++)
		out->reports += report_lane_count(r->lanes[i]);
	sweep_count_read(r->count, &out->totals, &out->swept_at);
}

void reconciler_count_prefixes(struct reconciler *r, struct prefix_counts *out)
{
	sweep_count_prefixes(r->count, out);
}

void reconciler_count_cids(struct reconciler *r, struct spread_counts *out)
{
	sweep_count_cids(r->count, out);
}

void reconciler_note_copies(struct reconciler *r, struct slice cid,
			    const struct copy_counts *change, const struct copy_tally *result)
{
	sweep_count_note(r->count, cid, change, result);
}

static struct documents documents_of(const struct reconciler *r)
{
	return (struct documents){ r->options.replan.store, r->options.replan.clock };
}

static bool order_sweep(struct reconciler *r, bool rebalance, bool force, struct err *err)
{
	if (is_shared(r))
		return shared_orders_give(r->options.replan.store, rebalance, force, err);
	return sweep_orders_give(r->orders, rebalance, force, err);
}

bool reconciler_order_sweep(struct reconciler *r, bool rebalance, bool force, struct err *err)
{
	const struct documents docs = documents_of(r);

	return (!force || recovery_prepare_end(&docs, true, err)) &&
	       order_sweep(r, rebalance, force, err);
}

bool reconciler_resume(struct reconciler *r, struct err *err)
{
	const struct documents docs = documents_of(r);

	return recovery_prepare_end(&docs, false, err) && order_sweep(r, false, true, err);
}

bool reconciler_note_import(struct reconciler *r, struct err *err)
{
	r->imports++;
	return !is_shared(r) || shared_orders_note_import(r->options.replan.store, err);
}

/* At the first look, a whole sweep is to come anyway. */
static void see_imports(struct reconciler *r, bool first)
{
	const uint64_t imports = is_shared(r) ? r->shared.imports : r->imports;

	if (imports != r->imports_seen && !first) {
		sweep_count_doubt(r->count);
		r->recount_at = clock_mono_us(r->options.replan.clock) + RECOUNT_DELAY_US;
	}
	r->imports_seen = imports;
}

/* ---- reports ------------------------------------------------------------------ */

bool reconciler_lane_step(struct reconciler *r, unsigned lane, int64_t *due_us, struct err *err)
{
	assert(lane < r->options.lanes);
	return report_lane_step(r->lanes[lane], due_us, err);
}

static bool reports_queue_up(const struct reconciler *r)
{
	struct bus_counters bus;

	bus_counters(r->options.replan.bus, &bus);
	return bus.waiting[BUS_PIN_STATUS] >= r->options.lanes * r->options.batch_max;
}

/* A peer counts as drained when it has no rows, so none may stay deferred on a leaving one. */
static bool hurry_leaving_peers(struct reconciler *r, struct err *err)
{
	const struct replan_options *o = &r->options.replan;
	const uint32_t *deferred_on;
	struct peers peers;
	size_t n, k = 0;

	if (clock_mono_us(o->clock) < r->hurry_at)
		return true;
	r->hurry_at = clock_mono_us(o->clock) + r->options.peers_us;
	deferred_on = store_deferred_copies(o->store, r->mem, &n);
	if (n == 0)
		return true;
	if (!peers_load(o->store, o->watch, r->mem, &peers, err))
		return false;
	for (const struct place_peer *peer = peers.at; peer < peers.at + peers.n; peer++) {
		while (k < n && deferred_on[k] < peer->peer_no)
			k++;
		if (k == n || deferred_on[k] != peer->peer_no)
			continue;
		if (peer->wish == PLACE_DRAINING || peer->wish == PLACE_FORGOTTEN ||
		    place_is_avoided(peer))
			store_hurry_deferred(o->store, peer->peer_no);
	}
	if (r->options.wake_lanes)
		r->options.wake_lanes(r->options.wake_lanes_ctx);
	return true;
}

/* ---- peers -------------------------------------------------------------------- */

/* What the running sweep looks at from now on it looks at with that peer: only what it has looked
 * at before is to be swept again. */
static void sweep_again(struct reconciler *r)
{
	r->thorough |= r->thorough_next;
	r->stop.len = r->again_to.len = 0;
	if (r->sweeping)
		buf_add_slice(&r->again_to, buf_slice(&r->position));
	r->sweep_again |= !r->sweeping || r->again_to.len > 0;
}

/* A peer that was only dead matters to pins that are wanted everywhere, and to CIDs without a peer.
 * The replacer takes care of those if it knows them all. */
static bool needs_no_sweep(struct reconciler *r, const struct known_peer *before,
			   const struct known_peer *now)
{
	struct known_peer alive = *before;
	struct err err;
	bool used;

	alive.health = HEALTH_UP;
	return !known_peer_is_back(&alive, now) && r->has_seen_all && r->options.unplaced &&
	       unplaced_read(r->options.unplaced, 0, r->mem).complete &&
	       everywhere_is_used(r->options.replan.store, &used, &err) && !used;
}

/* Returns true if the peer has changed so that CIDs need another pass. */
static bool note_peer(struct reconciler *r, const struct known_peer *before,
		      const struct known_peer *now, bool first)
{
	/* A new peer may be what pins "everywhere" and unfilled ones wait for. */
	bool sweep = before ? known_peer_is_back(before, now) && !needs_no_sweep(r, before, now)
			    : !first;
	/* The others may have changed while nobody ran. */
	bool walk = before ? known_peer_moves_copies(before, now)
			   : first && (now->health == HEALTH_DEAD || now->wish != PLACE_ACTIVE);

	r->thorough_next |= before && before->place != now->place; /* statuses depend on it */
	if (before && (before->wish == PLACE_FORGOTTEN) != (now->wish == PLACE_FORGOTTEN))
		r->recount_at = clock_mono_us(r->options.replan.clock) + RECOUNT_DELAY_US;
	if (walk && now->health == HEALTH_DEAD && now->wish == PLACE_ACTIVE)
		log_info("node %u is dead; re-replicating its copies", now->peer_no);
	if (walk)
		walks_start(r->walks, now->peer_no, r->shards);
	if (sweep)
		sweep_again(r);
	return sweep || walk;
}

/* Every lane reads the peers before its next pass.  The wake rows of earlier passes stay. */
static void announce_change(struct reconciler *r)
{
	const struct replan_options *o = &r->options.replan;

	r->peers_epoch = node_views_forget(o->views);
	spent_wakes_keep(o->spent, clock_wall_us(o->clock) + o->policy->peers_refresh_us);
}

/* A pass that does not know a peer's state may still write rows behind the position of its walk. */
static bool walks_must_wait(const struct reconciler *r)
{
	return node_views_has_older_pass(r->options.replan.views, r->peers_epoch);
}

static bool look_at_peers(struct reconciler *r, struct err *err)
{
	struct replan_options *o = &r->options.replan;
	struct known_peer *known;
	struct peers peers;
	bool first = r->peers_at == 0, changed = first;
	size_t k = 0;

	if (clock_mono_us(o->clock) < r->peers_at)
		return true;
	spent_wakes_seal(o->spent);
	if (!peers_load(o->store, o->watch, r->mem, &peers, err) ||
	    (is_shared(r) && !shared_orders_poll(&r->shared, err)))
		return false;
	r->peers_at = clock_mono_us(o->clock) + r->options.peers_us;
	see_imports(r, first);
	if (peers.returns != r->returns)
		replacer_start(r->replacer, clock_mono_us(o->clock));
	r->returns = peers.returns;
	known = xcalloc(peers.n + 1, sizeof(known[0]));
	for (size_t i = 0; i < peers.n; i++) {
		const struct place_peer *now = &peers.at[i];
		const struct known_peer *before = NULL;

		while (k < r->n_known && r->known[k].peer_no < now->peer_no)
			k++;
		if (k < r->n_known && r->known[k].peer_no == now->peer_no)
			before = &r->known[k];
		known[i] = known_peer_of(before, now, peers.unsure[i],
					 o->policy->reconcile.keep_free_bytes);
		changed |= note_peer(r, before, &known[i], first);
		if (known_peer_needs_open_walk(before, &known[i], clock_mono_us(o->clock),
					       o->policy->peers_refresh_us)) {
			r->peers_epoch = node_views_forget(o->views);
			walks_start_open(r->walks, now->peer_no, r->shards);
		}
	}
	xfree(r->known);
	r->known = known;
	r->n_known = peers.n;
	if (changed)
		announce_change(r);
	return spent_wakes_delete(o->spent, o->store, err);
}

/* ---- sweep -------------------------------------------------------------------- */

/* The sweep that runs from now on. */
static void set_kind(struct reconciler *r, const struct sweep_kind *kind)
{
	r->kind = *kind;
	replanner_rebalance(r->replanner, kind->rebalance);
	replanner_force(r->replanner, kind->force);
}

/* How much of the owned shards lies before the sweep's position. */
static double share_done(const struct reconciler *r)
{
	const double shard = 1 << (BUCKET_BITS - SHARD_BITS);
	double bucket = r->position.len > 0 ? sweep_position_bucket(buf_slice(&r->position)) : 0;
	double share =
		(bucket / shard - __builtin_ctzll(r->shards)) / __builtin_popcountll(r->shards);

	return share > 0 ? share : 0;
}

static void note_progress(struct reconciler *r, double share)
{
	double elapsed_us = (double)(clock_mono_us(r->options.replan.clock) - r->began_at);
	struct sweep_progress *progress = &r->state.progress;

	pthread_mutex_lock(&r->lock);
	progress->runs = r->sweeping;
	progress->share = r->sweeping ? share : 0;
	if (share > r->began_share)
		progress->expected_us = (int64_t)(elapsed_us / (share - r->began_share));
	pthread_mutex_unlock(&r->lock);
}

static void begin_progress(struct reconciler *r)
{
	r->began_at = clock_mono_us(r->options.replan.clock);
	r->began_share = share_done(r);
	note_progress(r, r->began_share);
}

/* Goes on where the process before this one was.  A whole sweep follows: a peer may have come since this
 * one began, and only a whole sweep corrects the counts of copies. */
static bool resume(struct reconciler *r, struct err *err)
{
	struct sweep_kind kind = { 0 };
	const struct slice *at;

	if (!sweep_count_resume(r->count, r->shards, r->mem, err) ||
	    !(is_shared(r) ? shared_orders_resume(&r->shared, r->shards, &at, r->mem, err)
			   : sweep_orders_resume(r->orders, &kind, &at, r->mem, err)))
		return false;
	r->resumed = true;
	set_kind(r, &kind);
	r->sweeping = at != NULL;
	if (!at)
		return true;
	buf_add_slice(&r->position, *at);
	r->sweep_again = true;
	begin_progress(r);
	return true;
}

/* With other shards it starts over, because their former owner may have left anything undone. */
static void follow_shards(struct reconciler *r)
{
	uint64_t shards = shards_owned(&r->options.replan.shards);

	if (shards == r->shards)
		return;
	r->shards = shards;
	r->resumed = r->sweeping = r->sweep_again = r->sweeping_keys = r->sweeping_totals = false;
	r->position.len = r->again_to.len = r->stop.len = 0;
	r->sweep_at = r->peers_at = 0;
	r->n_known = 0;
	r->keys_after = NULL;
	r->sees_all = r->has_seen_all = false;
	totals_walk_select(r->totals, shards);
}

/* The position just before the first owned shard; empty for shard 0. */
static void rewind_position(struct reconciler *r)
{
	uint32_t first = (uint32_t)__builtin_ctzll(r->shards) << (BUCKET_BITS - SHARD_BITS);

	r->position.len = 0;
	if (first > 0)
		buf_add_slice(&r->position, store_position_after(first - 1, r->mem));
}

struct page {
	struct reconciler *r;
	struct batch *batch;   /* what is to be looked at */
	struct cid_view *idle; /* there is nothing to do about those if their rows are right */
	size_t n_idle, cap_idle;
	struct arena *mem; /* for one CID */
	struct buf position;
	size_t n;
	bool more; /* CIDs behind them */
};

/* A sweep reads in chunks, and seldom has anything to write. */
static size_t sweep_max(const struct reconciler *r)
{
	return r->options.sweep_max > 0 ? r->options.sweep_max : r->options.batch_max;
}

static void count_swept(struct reconciler *r, size_t wrong)
{
	pthread_mutex_lock(&r->lock);
	r->state.repaired += wrong;
	r->state.swept++;
	pthread_mutex_unlock(&r->lock);
}

/* One in so many CIDs has its derived rows checked.  A restored cluster may have any of them wrong. */
static unsigned index_share(const struct reconciler *r)
{
	bool all = r->thorough || r->kind.rebalance || r->kind.force ||
		   store_is_atomic(r->options.replan.store) || replanner_is_restored(r->replanner);

	return all || r->options.index_share == 0 ? 1 : r->options.index_share;
}

/* An empty view always has its turn, so that its floor can go.  So has one that was written by a
 * clock that was ahead: the wake row that covers an unfinished change is due only by that clock. */
static bool has_index_turn(const struct reconciler *r, const struct cid_view *view, uint32_t bucket)
{
	return view->n_facts + view->n_copies == 0 || (bucket + r->turn) % index_share(r) == 0 ||
	       view_version(view) > (uint64_t)clock_wall_us(r->options.replan.clock);
}

/* What cannot be judged is looked at in the way that tells what is wrong. */
static bool sweep_cid(void *ctx, const struct cid_view *view, struct slice position, bool read_ends)
{
	struct page *s = ctx;
	size_t most = sweep_max(s->r);
	struct arena *kept = s->r->mem;
	struct err err;
	bool idle;

	if (!(s->r->shards >> bucket_shard(sweep_position_bucket(position)) & 1))
		return false;
	arena_reset(s->mem);
	if (!replan_is_idle(s->r->replanner, view, s->mem, &idle, &err) || !idle) {
		batch_set_swept(s->batch, batch_add(s->batch, view->cid));
	} else if (has_index_turn(s->r, view, sweep_position_bucket(position))) {
		s->idle = arena_grow(kept, s->idle, s->n_idle, &s->cap_idle, sizeof(*s->idle));
		s->idle[s->n_idle++] = store_keep_view(view, kept);
	} else {
		replanner_saw_idle(s->r->replanner);
		count_swept(s->r, 0);
	}
	sweep_count_meet(s->r->count, position, view, replanner_removed_peers(s->r->replanner));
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
	struct reconciler *r = s->r;
	bool *in_order = arena_new_array(r->mem, bool, s->n_idle);

	store_in_order(r->options.replan.store, s->idle, s->n_idle, in_order);
	for (size_t i = 0; i < s->n_idle; i++) {
		if (in_order[i]) {
			replanner_saw_idle(r->replanner);
			count_swept(r, 0);
		} else {
			batch_set_swept(s->batch, batch_add(s->batch, s->idle[i].cid));
		}
	}
}

static bool repair_all(struct reconciler *r, const struct replan_item *items, size_t n,
		       struct err *err)
{
	size_t *wrong = arena_new_array(r->mem, size_t, n);

	if (!replan_repair(r->options.replan.store, items, n, wrong, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (wrong[i] > 0)
			log_warn("the periodic check repaired %zu index rows of a CID", wrong[i]);
		count_swept(r, wrong[i]);
	}
	return true;
}

static bool look_at_items(struct reconciler *r, const struct replan_item *items, size_t n,
			  struct err *err)
{
	size_t some;

	for (size_t i = 0; i < n; i += some) {
		some = n - i < PART ? n - i : PART;
		if (!repair_all(r, items + i, some, err) ||
		    !replan(r->replanner, items + i, some, err))
			return false;
	}
	return true;
}

/* A page of the idempotency keys that are over. */
static bool step_keys(struct reconciler *r, struct err *err)
{
	struct arena *mem = r->keys_mem[r->keys_page ^ 1];
	const struct documents docs = documents_of(r);
	enum hold hold;

	if (!recovery_hold(&docs, WORK_RETENTION, &hold, err))
		return false;
	if (hold) {
		r->sweeping_keys = false;
		return true;
	}
	arena_reset(mem);
	if (!op_log_sweep(r->options.replan.store, clock_wall_us(r->options.replan.clock),
			  r->options.batch_max, mem, &r->keys_after, err))
		return false;
	r->work.pages++;
	r->keys_page ^= 1;
	r->sweeping_keys = r->keys_after != NULL;
	return true;
}

static bool end_sweep(struct reconciler *r, bool *busy, struct err *err)
{
	if (!(is_shared(r) ? shared_orders_end(&r->shared, err)
			   : sweep_orders_end(r->orders, &r->kind, busy, r->mem, err)))
		return false;
	if (*busy)
		return true;
	sweep_count_page(r->count, true);
	sweep_count_end(r->count);
	r->sweeping = r->thorough = false;
	r->has_seen_all |= r->sees_all && r->stop.len == 0;
	note_progress(r, r->stop.len == 0 ? 1 : share_done(r));
	set_kind(r, &(struct sweep_kind){ 0 });
	r->position.len = 0;
	r->sweep_at = clock_mono_us(r->options.replan.clock) + r->options.sweep_us;
	r->sweeping_keys = runs_singletons(r);
	r->sweeping_totals = true;
	return true;
}

/* From `at` on; empty: there was nothing behind where it was. */
static bool go_on(struct reconciler *r, struct slice at, struct err *err)
{
	if (at.len > 0) {
		r->position.len = 0;
		buf_add_slice(&r->position, at);
	}
	note_progress(r, share_done(r));
	sweep_count_page(r->count, true);
	if (is_shared(r))
		return shared_orders_keep(&r->shared, buf_slice(&r->position), err);
	return sweep_orders_keep(r->orders, &r->kind, buf_slice(&r->position), r->mem, err);
}

static bool is_behind(const struct buf *position, const struct buf *stop)
{
	return stop->len > 0 && memcmp(position->ptr, stop->ptr, STORE_POSITION_BUCKET) > 0;
}

/* A row whose truth is gone is met by nobody who goes by CID.  Few of a step: each costs half of
 * what a CID does, and there are some of each CID. */
static bool remove_orphans(struct reconciler *r, struct err *err)
{
	size_t removed;
	bool ok;

	r->work.orphans = sweep_orphans(sweep_max(r), index_share(r));
	ok = orphan_walk_step(r->orphans, r->work.orphans, &removed, err);
	pthread_mutex_lock(&r->lock);
	r->state.repaired += removed;
	pthread_mutex_unlock(&r->lock);
	return ok;
}

static bool totals_due(const struct reconciler *r)
{
	return r->sweeping_totals && clock_mono_us(r->options.replan.clock) >= r->totals_at;
}

static bool step_totals(struct reconciler *r, struct err *err)
{
	struct totals_step step;
	bool ok = totals_walk_step(r->totals, sweep_max(r), &step, err);

	r->work.pages++;
	r->sweeping_totals = step.more;
	r->totals_at = clock_mono_us(r->options.replan.clock) + step.wait_us;
	pthread_mutex_lock(&r->lock);
	r->state.repaired += step.wrong;
	pthread_mutex_unlock(&r->lock);
	return ok;
}

/* Returns when it is due again.  A failure does not hold up the rest of the step. */
static int64_t keep_totals(struct reconciler *r)
{
	size_t corrected;
	int64_t due_us;
	struct err err;

	if (!totals_keeper_step(r->keeper, r->shards, &corrected, &due_us, &err))
		log_err(LOG_WARN, &err, "the totals of an owner stay in doubt");
	pthread_mutex_lock(&r->lock);
	r->state.repaired += corrected;
	pthread_mutex_unlock(&r->lock);
	return due_us;
}

static bool step_sweep(struct reconciler *r, struct err *err)
{
	CLEANUP(arena_free) struct arena *one = arena_new();
	struct page s = { .r = r, .batch = batch_new(r->mem), .mem = one };
	const struct replan_item *items;
	bool ok, ends, busy = false;
	size_t n;

	sweep_count_read_begin(r->count);
	ok = store_scan_readable(r->options.replan.store, buf_slice(&r->position), sweep_cid, &s,
				 err);
	sweep_count_read_end(r->count, ok && !s.more);
	if (ok)
		judge_idle(&s);
	items = batch_items(s.batch, &n);
	r->work = (struct sweep_work){ .pages = 1, .checked = s.n_idle, .replanned = n };
	ok = ok && look_at_items(r, items, n, err);
	ends = !s.more || is_behind(&s.position, &r->stop);
	if (ok && ends)
		ok = end_sweep(r, &busy, err);
	if (ok && (!ends || busy)) /* the next step finds the end again */
		ok = go_on(r, buf_slice(&s.position), err);
	sweep_count_page(r->count, false);
	buf_free(&s.position);
	return ok;
}

static bool sweep_begins(const struct reconciler *r)
{
	const int64_t now_us = clock_mono_us(r->options.replan.clock);

	if (is_shared(r) ? r->shared.waiting : sweep_orders_waiting(r->orders))
		return true;
	if (r->sweeping)
		return false;
	return r->sweep_again || now_us >= (r->recount_at != 0 ? r->recount_at : r->sweep_at);
}

/* From the first CID on, wherever another one was. */
static bool start_sweep(struct reconciler *r, struct err *err)
{
	struct sweep_kind kind = r->kind;
	bool ordered, busy = false;
	struct sweep_totals totals;
	int64_t swept_at;

	if (!(is_shared(r) ? shared_orders_begin(&r->shared, &kind, &ordered, err)
			   : sweep_orders_begin(r->orders, &kind, &ordered, &busy, r->mem, err)))
		return false;
	if (busy)
		return true;
	pthread_mutex_lock(&r->lock);
	r->state.swept = 0;
	pthread_mutex_unlock(&r->lock);
	if (ordered) /* who orders it knows the peers as they are now */
		replanner_forget_peers(r->replanner);
	set_kind(r, &kind);
	r->sweeping = true;
	r->thorough = ordered || r->thorough_next;
	r->thorough_next = false;
	r->turn++;
	r->stop.len = 0;
	sweep_count_read(r->count, &totals, &swept_at);
	totals.is_current &= r->recount_at == 0;
	if (!ordered && r->sweep_again && totals.is_current)
		buf_add_slice(&r->stop, buf_slice(&r->again_to));
	r->sweep_again = false;
	r->recount_at = 0;
	sweep_count_begin(r->count, r->stop.len == 0);
	r->sees_all = store_upgrade_finished(r->options.replan.store);
	rewind_position(r);
	begin_progress(r);
	return true;
}

/* Reports come first, and whatever wakes the role makes no pause shorter. */
static bool sweep_has_its_turn(const struct reconciler *r)
{
	const struct reconciler_options *o = &r->options;
	int64_t now = clock_mono_us(o->replan.clock);

	if (now < r->pace_at)
		return false;
	if (now >= r->pace_at + SWEEP_PUT_OFF_US)
		return true;
	return !reports_queue_up(r) && !(o->must_wait && o->must_wait(o->must_wait_ctx));
}

/* When it is to be looked at again whether it has. */
static int64_t sweep_due(const struct reconciler *r)
{
	int64_t now = clock_mono_us(r->options.replan.clock);

	return r->pace_at >= now ? r->pace_at : now + PUT_OFF_LOOK_US;
}

/* It, or what comes after it. */
static bool sweep_runs(const struct reconciler *r)
{
	return r->sweeping || r->sweeping_keys || totals_due(r);
}

static bool sweep_on(struct reconciler *r, struct err *err)
{
	const struct sweep_pace pace = {
		r->options.pace_us, store_is_atomic(r->options.replan.store) ? 0 : r->options.budget
	};
	bool sweeps = r->sweeping, ok;

	if (!sweep_runs(r) || !sweep_has_its_turn(r))
		return true;
	r->work = (struct sweep_work){ 0 };
	ok = (!sweeps || step_sweep(r, err)) && (!r->sweeping_keys || step_keys(r, err)) &&
	     /* last: if these fail the rest has gone on */
	     (!sweeps || !runs_singletons(r) || remove_orphans(r, err)) &&
	     (!totals_due(r) || step_totals(r, err));
	r->pace_at = clock_mono_us(r->options.replan.clock) + sweep_pause_us(&r->work, pace);
	return jobs_report(store_jobs(r->options.replan.store), (struct job_run){ .job = "sweep" },
			   ok, err);
}

bool reconciler_step(struct reconciler *r, int64_t *due_us, struct err *err)
{
	struct clock *clock = r->options.replan.clock;
	int64_t keeper_at;
	bool walks_wait;

	arena_reset(r->mem);
	*due_us = clock_mono_us(clock) + r->options.peers_us;
	follow_shards(r);
	if (!hurry_leaving_peers(r, err))
		return false;
	if (r->shards == 0) {
		announce_change(r); /* it does not follow the peers now */
		return true;
	}
	if ((!r->resumed && !resume(r, err)) || !look_at_peers(r, err))
		return false;
	walks_wait = walks_must_wait(r);
	if ((!walks_wait && !walks_step(r->walks, r->mem, err)) ||
	    !replacer_step(r->replacer, clock_mono_us(clock), err))
		return false;
	keeper_at = keep_totals(r);
	sweep_count_keep(r->count, r->mem);
	pthread_mutex_lock(&r->lock);
	r->state.walks = walks_count(r->walks);
	pthread_mutex_unlock(&r->lock);
	if (sweep_begins(r) && !start_sweep(r, err))
		return false;
	if (!sweep_on(r, err))
		return false;
	*due_us = r->peers_at;
	if (replacer_is_busy(r->replacer))
		*due_us = clock_mono_us(clock);
	else if (walks_count(r->walks) > 0)
		*due_us = clock_mono_us(clock) + (walks_wait ? PUT_OFF_LOOK_US : 0);
	else if (sweep_runs(r))
		*due_us = sweep_due(r);
	else if (sweep_begins(r)) /* it could not yet */
		*due_us = clock_mono_us(clock) + PUT_OFF_LOOK_US;
	else if (r->recount_at == 0 && r->sweep_at < *due_us)
		*due_us = r->sweep_at;
	if (keeper_at < *due_us)
		*due_us = keeper_at;
	if (r->sweeping_totals && !totals_due(r) && r->totals_at < *due_us)
		*due_us = r->totals_at;
	return true;
}

/* ---- preview -------------------------------------------------------------------- */

struct preview {
	struct replanner *replanner;
	struct clock *clock;
	int64_t until; /* mono */
	struct rebalance_preview *out;
	struct err *err;
	bool ok;
};

static bool preview_cid(void *ctx, const struct cid_view *view, struct slice position UNUSED,
			bool read_ends UNUSED)
{
	struct preview *p = ctx;
	uint64_t moves;

	if (clock_mono_us(p->clock) >= p->until) {
		p->out->whole = false;
		return false;
	}
	p->ok = replan_count_moves(p->replanner, view, &moves, p->err);
	p->out->cids++;
	p->out->moves += p->ok ? moves : 0;
	return p->ok;
}

bool reconciler_preview(const struct replan_options *options, int64_t for_us,
			struct rebalance_preview *out, struct err *err)
{
	CLEANUP(replanner_free) struct replanner *replanner = replanner_new(options);
	struct preview p = { .replanner = replanner,
			     .clock = options->clock,
			     .until = clock_mono_us(options->clock) + for_us,
			     .out = out,
			     .err = err,
			     .ok = true };

	*out = (struct rebalance_preview){ .whole = true };
	return store_scan_cids(options->store, 0, 1, (struct slice){ 0 }, preview_cid, &p, err) &&
	       p.ok;
}
