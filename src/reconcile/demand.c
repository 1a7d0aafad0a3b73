#include <stdlib.h>

#include "model/cluster_pin.h"
#include "model/lost_found.h"
#include "reconcile/reserve.h"
#include "reconcile/step.h"

/*
 * What the requests ask for.
 */

static int list_cmp(struct slice_list a, struct slice_list b)
{
	for (size_t i = 0; i < a.n && i < b.n; i++) {
		int c = slice_cmp(a.at[i], b.at[i]);

		if (c)
			return c;
	}
	return (a.n > b.n) - (a.n < b.n);
}

/* Those with the least choice first: the others can share their peers. */
static int demand_cmp(const void *pa, const void *pb)
{
	const struct demand *a = pa, *b = pb;
	int c = a->keeps_only - b->keeps_only;

	if (!c)
		c = (b->zones.n > 0) - (a->zones.n > 0);
	if (!c)
		c = (b->tags.n > 0) - (a->tags.n > 0);
	if (!c)
		c = (b->wished.n > 0) - (a->wished.n > 0);
	if (!c)
		c = (a->rf_max > b->rf_max) - (a->rf_max < b->rf_max);
	if (!c)
		c = (a->rf_min > b->rf_min) - (a->rf_min < b->rf_min);
	if (!c)
		c = list_cmp(a->zones, b->zones);
	if (!c)
		c = list_cmp(a->tags, b->tags);
	return c ? c : list_cmp(a->wished, b->wished);
}

static struct demand demand_of(const struct request *r)
{
	int32_t rf_max = r->revision->rf_max, rf_min = r->revision->rf_min;

	if (rf_max != REPLICAS_EVERYWHERE && rf_max < 1)
		rf_max = 1;
	if (rf_max == REPLICAS_EVERYWHERE || rf_min < 1)
		rf_min = 1;
	return (struct demand){
		.zones = r->revision->zones,
		.tags = r->revision->peer_tags,
		.wished = r->create->allocations,
		.rf_min = rf_max != REPLICAS_EVERYWHERE && rf_min > rf_max ? rf_max : rf_min,
		.rf_max = rf_max,
		.keeps_only = request_only_keeps(r),
	};
}

void demands_read(struct step *s)
{
	const struct reconcile_view *v = s->view;
	size_t n = 0;

	s->demands = arena_new_array(s->mem, struct demand, v->n_requests);
	s->mode = PIN_DIRECT;
	for (size_t i = 0; i < v->n_requests; i++) {
		const struct request *r = v->requests[i].request;

		if (!v->requests[i].wanted) {
			s->some_ended |= r->end != NULL;
			continue;
		}
		if (!r->create || !r->revision) /* absent: see request_fold() */
			continue;
		if (n == 0 || r->revision->priority > s->priority)
			s->priority = r->revision->priority;
		if (r->create->mode == PIN_RECURSIVE)
			s->mode = PIN_RECURSIVE;
		/* It may bring addresses to fetch from. */
		if (r->create->created_at <= v->now_us)
			s->asked_at = max_us(s->asked_at, r->create->created_at);
		if (r->revision->retry_at > v->now_us) /* by another clock */
			look_again_at(s, r->revision->retry_at);
		else
			s->retry_at = max_us(s->retry_at, r->revision->retry_at);
		if (list_cmp(r->create->predecessor_nodes, s->predecessor_nodes) > 0)
			s->predecessor_nodes = r->create->predecessor_nodes;
		s->demands[n++] = demand_of(r);
	}
	if (n > 1)
		qsort(s->demands, n, sizeof(*s->demands), demand_cmp);
	for (size_t i = 0; i < n; i++) {
		if (i > 0 && demand_cmp(&s->demands[s->n_demands - 1], &s->demands[i]) == 0)
			continue;
		s->demands[s->n_demands++] = s->demands[i];
	}
	for (size_t i = 0; i < s->n_demands; i++)
		s->demands[i].picked = arena_new_array(s->mem, bool, v->n_peers);
}

/*
 * Where the copies shall be.
 */

static enum place_hold hold_of(const struct step *s, const struct spot *spot)
{
	if (!spot->copy)
		return HOLD_NONE;
	if (spot->failing)
		return is_desired(spot) ? HOLD_FAILING : HOLD_FAILED;
	if (spot->revived || spot->recorded)
		return HOLD_COMING;
	if (!is_desired(spot))
		return copy_status(spot->copy).holds != HOLDS_NOTHING ? HOLD_LEFT : HOLD_NONE;
	/* The fetch outlasts the look that ordered it: later ones must not undo it. */
	if (spot->copy->reason == REASON_REBALANCED)
		return HOLD_MOVED;
	return is_good(s, spot) ? HOLD_PINNED : HOLD_COMING;
}

/* Attempts that have not reached the node, or have found no block, are no beginning. */
static bool has_begun(const struct copy *c)
{
	if (copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).had_content)
		return true;
	return copy_is_first_fetch(c) || c->partial.state > PARTIAL_NONE;
}

/* Rows that are about to go do not count: they could not tell a second time. */
static uint64_t known_size(const struct step *s)
{
	uint64_t size = 0, min_size = 0;

	for (size_t i = 0; i < s->n_spots; i++) {
		const struct spot *spot = &s->spots[i];
		bool stays = spot->over_at == 0 || spot->over_at > s->view->now_us;

		if (!spot->copy || !stays)
			continue;
		if (spot->copy->size > size)
			size = spot->copy->size;
		if (s->mode == PIN_RECURSIVE && spot->copy->partial.min_size > min_size)
			min_size = spot->copy->partial.min_size;
	}
	/* The margin keeps a fetch from trying each node that has as much room as the one that it has filled. */
	return size >= min_size ? size : min_size + min_size / 10;
}

/* Nothing tells when a silent peer answers, or has room for what is larger than others, so somebody
 * has to look.  (Of peers that were dead, paused, draining or full the reconciler does tell.) */
static bool may_soon_qualify(const struct step *s, const struct demand *d,
			     const struct place_peer *peer, enum place_refusal why)
{
	if (why == PLACE_NOT_ENOUGH_SPACE)
		return !reserve_is_full(peer, s->policy->keep_free_bytes, 1);
	if (why == PLACE_DOWN)
		return peer->health != HEALTH_DEAD && peer->wish == PLACE_ACTIVE &&
		       demand_allows(d, peer);
	return why == PLACE_SUSPECT;
}

static void place_demand(struct step *s, struct demand *d, uint64_t size)
{
	const struct reconcile_view *v = s->view;
	struct place_ask ask = {
		.seed = v->seed,
		.replicas = d->rf_max,
		.zones = d->zones,
		.tags = d->tags,
		.wished = d->wished,
		.size = size,
		.usual_size = v->usual_size,
		.keep_free_bytes = s->policy->keep_free_bytes,
		.held = s->held,
		.rebalance = s->policy->rebalance,
		.others = v->others,
		.predecessor_nodes = s->predecessor_nodes,
	};
	struct place_result result = placement_choose(&ask, v->peers, v->n_peers, s->mem);

	s->plan.uncertain |= result.uncertain;
	d->chosen = result.n;
	d->awaited = 0;
	for (size_t i = 0; i < v->n_peers; i++) {
		d->picked[i] = result.refusals[i] == PLACE_OK;
		d->awaited += d->rf_max == REPLICAS_EVERYWHERE &&
			      may_soon_qualify(s, d, &v->peers[i], result.refusals[i]);
		s->held[i].shared |= d->picked[i];
		if (s->refusals[i] != PLACE_OK &&
		    (d->picked[i] || result.refusals[i] > s->refusals[i]))
			s->refusals[i] = result.refusals[i];
	}
}

/* How much an entry of lost+found prefers a copy; 0: it has no use for it. */
static unsigned worth_keeping(const struct spot *spot)
{
	const struct copy *c = spot->copy;

	if (!c || !spot->peer || is_absent(spot))
		return 0;
	if (!copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).is_source)
		return 0;
	if (c->desired || spot->found)
		return leaving(spot) ? 2 : 4;
	if (!copy_is_survivor(c) && !copy_was_found(c))
		return 0;
	return leaving(spot) ? 1 : 3;
}

/* Among equals the oldest comes first, which is a copy that was found. */
static bool is_better_kept(const struct spot *a, const struct spot *b)
{
	if (worth_keeping(a) != worth_keeping(b))
		return worth_keeping(a) > worth_keeping(b);
	if (a->copy->desired != b->copy->desired)
		return a->copy->desired;
	return a->copy->assigned_at < b->copy->assigned_at;
}

static const struct spot *best_to_keep(const struct step *s, const struct demand *d)
{
	const struct spot *best = NULL;

	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		if (worth_keeping(spot) == 0 || d->picked[spot->at])
			continue;
		if (!best || is_better_kept(spot, best))
			best = spot;
	}
	return best;
}

/* Whether a holder that an entry names has yet to say if it has the blocks. */
static bool is_unanswered(const struct spot *spot, bool any_copy, bool any_content)
{
	const struct copy *c = spot->copy;

	if (c ? c->desired && c->stamp == 0 : !any_copy)
		return true;
	if (is_absent(spot))
		return false;
	if (!is_desired(spot)) /* an unpin leaves the blocks */
		return !any_content;
	return worth_keeping(spot) == 0 && !copy_settled(c) &&
	       copy_status(c).progress != PROGRESS_FAILED;
}

/* An entry that was migrated or restored names its holders, which have yet to confirm their copies. */
static void keep_named(struct step *s, struct demand *d)
{
	bool any_copy = false, any_content = false;

	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		any_copy |= is_desired(spot);
		any_content |= is_desired(spot) && worth_keeping(spot) > 0;
	}
	s->plan.uncertain |= !any_content && s->view->others.exist;
	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		if (!spot->peer || !slice_list_has(d->wished, spot->peer->peer_id))
			continue;
		if (!is_unanswered(spot, any_copy, any_content))
			continue;
		d->picked[spot->at] = true;
		s->refusals[spot->at] = PLACE_OK;
		d->chosen++;
	}
}

/* Picks among the peers that hold the content, and a leaving one only if there is no other. */
static void keep_copies(struct step *s, struct demand *d)
{
	const size_t most = d->rf_max == REPLICAS_EVERYWHERE ? s->n_spots : (size_t)d->rf_max;

	for (size_t i = 0; i < s->view->n_peers; i++)
		d->picked[i] = false;
	d->chosen = 0;
	if (d->wished.n > 0)
		keep_named(s, d);
	for (; d->chosen < most; d->chosen++) {
		const struct spot *best = best_to_keep(s, d);

		if (!best || (leaving(best) && d->chosen > 0))
			break;
		d->picked[best->at] = true;
		s->refusals[best->at] = PLACE_OK;
	}
}

/* Each demand by itself, the least free first, so that later ones can share. */
static void place_all(struct step *s, uint64_t size)
{
	for (size_t i = 0; i < s->view->n_peers; i++) {
		s->held[i].shared = false;
		s->refusals[i] = PLACE_REMOVED; /* the farthest of all reasons */
	}
	for (struct demand *d = s->demands; d < s->demands + s->n_demands; d++) {
		if (d->keeps_only)
			keep_copies(s, d);
		else
			place_demand(s, d, size);
	}
}

/* In the first placement of a migrated pin, the nodes that had it count as holders.  They need no
 * free space, and a silent one is waited for instead of being replaced. */
static void hold_migrated(struct step *s)
{
	const struct reconcile_view *v = s->view;
	bool is_first = true, any_avoided = false;

	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		is_first &= !is_desired(spot);
		any_avoided |= is_desired(spot) && spot->peer && place_is_avoided(spot->peer);
	}
	if (!is_first && !any_avoided)
		return;
	for (size_t k = 0; k < v->n_requests; k++) {
		const struct fact *create = v->requests[k].request->create;

		if (!v->requests[k].wanted || !create || create->allocations.n == 0 ||
		    cluster_pin_migration(create, s->mem).holders.n == 0)
			continue;
		s->plan.uncertain |= v->others.exist;
		for (size_t i = 0; i < v->n_peers; i++) {
			if (!slice_list_has(create->allocations, v->peers[i].peer_id))
				continue;
			s->held[i].not_begun = false;
			if (is_first && s->held[i].hold != HOLD_FAILED)
				s->held[i].hold = HOLD_COMING;
		}
	}
}

/* Peers just picked count as holders for all demands, as they will the next time:
 * so this is repeated until picking again adds nobody.  The set of holders only
 * grows, and who is not picked changes nothing, so what comes out is also what
 * comes out when the result is shown again. */
void demands_place(struct step *s)
{
	const struct reconcile_view *v = s->view;
	uint64_t size = known_size(s);
	bool grew = s->n_demands > 0;

	s->held = arena_new_array(s->mem, struct place_held, v->n_peers);
	s->refusals = arena_new_array(s->mem, enum place_refusal, v->n_peers);
	for (size_t i = 0; i < v->n_peers; i++)
		s->refusals[i] = PLACE_NOT_NEEDED;
	for (size_t i = 0; i < s->n_spots; i++) {
		const struct spot *spot = &s->spots[i];

		if (spot->peer)
			s->held[spot->at] =
				(struct place_held){ .hold = hold_of(s, spot),
						     .not_begun = !spot->copy ||
								  !has_begun(spot->copy) };
	}
	hold_migrated(s);
	while (grew) {
		grew = false;
		place_all(s, size);
		for (size_t i = 0; i < v->n_peers; i++) {
			enum place_hold *hold = &s->held[i].hold;

			if (s->refusals[i] != PLACE_OK || place_holds(*hold))
				continue;
			*hold = *hold == HOLD_FAILED ? HOLD_FAILING : HOLD_COMING;
			grew = true;
		}
	}
	for (size_t i = 0; i < s->n_spots; i++) {
		struct spot *spot = &s->spots[i];

		spot->wanted = spot->peer && s->n_demands > 0 && s->refusals[spot->at] == PLACE_OK;
	}
}

static void note_missing(struct step *s, size_t n)
{
	if (n > s->plan.missing)
		s->plan.missing = (unsigned)n;
}

/* How many copies a demand aims at.  Above its minimum, it wants one only for each node that may hold
 * it and is not leaving.  A node that is down, paused or full counts, because its copy is expected. */
static size_t copies_wanted(struct step *s, const struct demand *d)
{
	const struct reconcile_view *v = s->view;
	size_t nodes = 0;

	if (d->rf_max == REPLICAS_EVERYWHERE)
		return 1;
	if (d->keeps_only || d->chosen >= (size_t)d->rf_max)
		return (size_t)d->rf_max;
	s->plan.uncertain |= v->others.exist;
	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++)
		nodes += !leaving(spot) && demand_allows(d, spot->peer);
	if (nodes < (size_t)d->rf_min)
		return (size_t)d->rf_min;
	return nodes < (size_t)d->rf_max ? nodes : (size_t)d->rf_max;
}

/* Counts what is pinned for each demand where copies stay. */
void demands_judge(struct step *s)
{
	for (size_t k = 0; k < s->n_demands; k++) {
		struct demand *d = &s->demands[k];
		bool everywhere = d->rf_max == REPLICAS_EVERYWHERE;
		size_t want = copies_wanted(s, d), pinned = 0;
		bool all = true;

		for (size_t i = 0; i < s->n_spots; i++) {
			const struct spot *spot = &s->spots[i];

			if (!spot->wanted)
				continue;
			if (d->picked[spot->at] && !is_good(s, spot))
				all = false;
			if (is_good(s, spot) && demand_allows(d, spot->peer))
				pinned++;
		}
		d->satisfied = pinned >= want && (all || !everywhere);
		d->has_minimum = pinned >= (d->rf_min > 1 ? (size_t)d->rf_min : 1);
		d->full = all && d->chosen < want && d->chosen >= (size_t)d->rf_min;
		if (d->chosen < want && !d->keeps_only)
			note_missing(s, want - d->chosen);
		note_missing(s, d->awaited);
		s->plan.lacks_minimum |=
			!d->keeps_only && (d->chosen < (size_t)d->rf_min || d->awaited > 0);
	}
}
