#include "role/reconciler/reconciler.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/log.h"
#include "planning/wanted.h"
#include "role/reconciler/known_peer.h"
#include "role/reconciler/replacer.h"
#include "role/reconciler/report_lane.h"
#include "role/reconciler/sweep.h"
#include "role/reconciler/walk.h"
#include "service/everywhere.h"
#include "service/recovery.h"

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
	uint64_t shards; /* a contiguous range, or none */
	struct sweep *sweep;
	_Atomic unsigned n_walks; /* for other threads */
};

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
	r->mem = arena_new();
	r->sweep = sweep_new(&r->options, r->replanner, r->mem);
	return r;
}

void reconciler_free(struct reconciler *r)
{
	if (!r)
		return;
	walks_free(r->walks);
	replacer_free(r->replacer);
	sweep_free(r->sweep);
	xfree(r->known);
	replanner_free(r->replanner);
	for (unsigned i = 0; i < r->options.lanes; i++)
		report_lane_free(r->lanes[i]);
	spent_wakes_free(r->options.replan.spent);
	replan_role_free(r->options.replan.role);
	node_views_free(r->own_views);
	arena_free(r->mem);
	xfree(r);
}

void reconciler_state(struct reconciler *r, struct reconciler_state *out)
{
	sweep_state(r->sweep, out);
	out->walks = r->n_walks;
	for (unsigned i = 0; i < r->options.lanes; i++)
		out->reports += report_lane_count(r->lanes[i]);
}

void reconciler_count_prefixes(struct reconciler *r, struct prefix_counts *out)
{
	sweep_count_prefixes(sweep_counts(r->sweep), out);
}

void reconciler_count_cids(struct reconciler *r, struct spread_counts *out)
{
	sweep_count_cids(sweep_counts(r->sweep), out);
}

void reconciler_note_copies(struct reconciler *r, struct slice cid,
			    const struct copy_counts *change, const struct copy_tally *result)
{
	sweep_count_note(sweep_counts(r->sweep), cid, change, result);
}

static struct documents documents_of(const struct reconciler *r)
{
	return (struct documents){ r->options.replan.store, r->options.replan.clock };
}

bool reconciler_order_sweep(struct reconciler *r, bool rebalance, bool force, struct err *err)
{
	const struct documents docs = documents_of(r);

	return (!force || recovery_prepare_end(&docs, true, err)) &&
	       sweep_order(r->sweep, rebalance, force, err);
}

bool reconciler_resume(struct reconciler *r, struct err *err)
{
	const struct documents docs = documents_of(r);

	return recovery_prepare_end(&docs, false, err) && sweep_order(r->sweep, false, true, err);
}

bool reconciler_note_import(struct reconciler *r, struct err *err)
{
	return sweep_note_import(r->sweep, err);
}

/* ---- reports ------------------------------------------------------------------ */

bool reconciler_lane_step(struct reconciler *r, unsigned lane, int64_t *due_us, struct err *err)
{
	assert(lane < r->options.lanes);
	return report_lane_step(r->lanes[lane], due_us, err);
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

/* A peer that was only dead matters to pins that are wanted everywhere, and to CIDs without a peer.
 * The replacer takes care of those if it knows them all. */
static bool needs_no_sweep(struct reconciler *r, const struct known_peer *before,
			   const struct known_peer *now)
{
	struct known_peer alive = *before;
	struct err err;
	bool used;

	alive.health = HEALTH_UP;
	return !known_peer_is_back(&alive, now) && sweep_has_seen_all(r->sweep) &&
	       r->options.unplaced && unplaced_read(r->options.unplaced, 0, r->mem).complete &&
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

	if (before && before->place != now->place)
		sweep_make_thorough(r->sweep); /* statuses depend on it */
	if (before && (before->wish == PLACE_FORGOTTEN) != (now->wish == PLACE_FORGOTTEN))
		sweep_recount_soon(r->sweep);
	if (walk && now->health == HEALTH_DEAD && now->wish == PLACE_ACTIVE)
		log_info("node %u is dead; re-replicating its copies", now->peer_no);
	if (walk)
		walks_start(r->walks, now->peer_no, r->shards);
	if (sweep)
		sweep_repeat(r->sweep);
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
	    !sweep_poll_orders(r->sweep, first, err))
		return false;
	r->peers_at = clock_mono_us(o->clock) + r->options.peers_us;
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

static void follow_shards(struct reconciler *r)
{
	uint64_t shards = shards_owned(&r->options.replan.shards);

	if (shards == r->shards)
		return;
	r->shards = shards;
	r->peers_at = 0;
	r->n_known = 0;
	sweep_select_shards(r->sweep, shards);
}

bool reconciler_step(struct reconciler *r, int64_t *due_us, struct err *err)
{
	struct clock *clock = r->options.replan.clock;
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
	if (!sweep_resume(r->sweep, err) || !look_at_peers(r, err))
		return false;
	walks_wait = walks_must_wait(r);
	if ((!walks_wait && !walks_step(r->walks, r->mem, err)) ||
	    !replacer_step(r->replacer, clock_mono_us(clock), err))
		return false;
	r->n_walks = walks_count(r->walks);
	if (!sweep_step(r->sweep, err))
		return false;
	if (replacer_is_busy(r->replacer))
		*due_us = clock_mono_us(clock);
	else if (walks_count(r->walks) > 0)
		*due_us = clock_mono_us(clock) + (walks_wait ? PUT_OFF_LOOK_US : 0);
	else
		*due_us = sweep_due(r->sweep, r->peers_at);
	if (sweep_totals_due(r->sweep) < *due_us)
		*due_us = sweep_totals_due(r->sweep);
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
