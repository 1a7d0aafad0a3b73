#include <assert.h>

#include "base/attr.h"
#include "base/clock.h"
#include "model/cid.h"
#include "reconcile/drain.h"
#include "reconcile/excess.h"
#include "reconcile/reserve.h"
#include "reconcile/step.h"
#include "reconcile/unexplained.h"

/*
 * What is there.
 */

/* A time by some clock that was wrong then: nobody knows when it was. */
static bool is_unknown(const struct step *s, int64_t at_us)
{
	return at_us > add_us(s->view->now_us, s->policy->republish_us);
}

/* What is not known must not be waited for. */
static int64_t past(const struct step *s, int64_t at_us)
{
	int64_t now = s->view->now_us;

	if (is_unknown(s, at_us))
		return max_us(0, now - s->policy->republish_us);
	return max_us(0, min_us(at_us, now));
}

/* Nothing more is to come of a copy that is not wanted. */
static bool is_over(const struct spot *spot)
{
	const struct copy *c = spot->copy;

	if (c->desired)
		return false;
	if (!spot->peer || spot->peer->wish == PLACE_FORGOTTEN)
		return true;
	/* If there is a pin behind this report, the inventory check finds it. */
	if (spot->unexplained && !spot->found && copy_is_ahead(c))
		return true;
	return copy_status(c).is_gone;
}

/* When the row of a copy that has gone may go as well.  A version is a time, by a clock that may
 * have been ahead: what is removed leaves a mark with it in some stores, and until then nothing
 * that is told of the CID there would count. */
static int64_t over_at(const struct step *s, const struct spot *spot)
{
	const struct copy *c = spot->copy;
	int64_t now = s->view->now_us, since = max_us(0, min_us(c->assigned_at, now));

	if (!is_over(spot))
		return 0;
	since = max_us(since, (int64_t)copy_version(c));
	if (c->observed_at <= now)
		since = max_us(since, c->observed_at);
	return add_us(since, s->policy->forget_us);
}

static void read_spots(struct step *s)
{
	const struct reconcile_view *v = s->view;
	const struct cid_records records = { .cid = v->cid,
					     .requests = v->requests,
					     .n_requests = v->n_requests,
					     .peers = v->peers,
					     .n_peers = v->n_peers,
					     .restored_at = v->restored_at };
	size_t p = 0, c = 0;

	s->spots = arena_new_array(s->mem, struct spot, v->n_peers + v->n_copies);
	while (p < v->n_peers || c < v->n_copies) {
		struct spot *spot = &s->spots[s->n_spots++];
		uint32_t peer_no = p < v->n_peers ? v->peers[p].peer_no : UINT32_MAX;
		uint32_t copy_no = c < v->n_copies ? v->copies[c].peer_no : UINT32_MAX;

		assert(c == 0 || c == v->n_copies || v->copies[c - 1].peer_no < copy_no);
		if (p < v->n_peers && (c == v->n_copies || peer_no <= copy_no)) {
			spot->peer = &v->peers[p];
			spot->at = p++;
		}
		if (c < v->n_copies && (!spot->peer || peer_no == copy_no))
			spot->copy = &v->copies[c++];
		spot->peer_no = spot->peer ? peer_no : copy_no;
		spot->unexplained = spot->copy && copy_is_unexplained(spot->copy, &records);
		spot->found = spot->unexplained && copy_needs_entry(spot->copy, &records);
		spot->over_at = spot->copy ? over_at(s, spot) : 0;
	}
}

/* The worker may tell of it: its peer is listed and was not silent for long. */
static bool reachable(const struct spot *spot)
{
	return spot->peer && spot->peer->wish != PLACE_FORGOTTEN &&
	       spot->peer->health <= HEALTH_SUSPECT;
}

/* Its worker follows a generation that the store does not know (it was restored
 * from a backup): what it has there is as good as desired, until it is told anew. */
static bool is_ahead(const struct spot *spot)
{
	return spot->copy && copy_is_ahead(spot->copy);
}

static bool is_stray(const struct spot *spot)
{
	if (!is_ahead(spot) || spot->unexplained)
		return false;
	return !spot->copy->desired && !spot->gone && !copy_status(spot->copy).is_gone;
}

/* It is not desired, and its worker has found it on a node that answers. */
static bool is_survivor(const struct spot *spot)
{
	const struct copy *c = spot->copy;

	if (!c || !is_up(spot))
		return false;
	if (is_stray(spot))
		return copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).is_source;
	return copy_is_survivor(c);
}

/* One on an active peer becomes desired if it is needed, and counts as any other then. */
static bool is_resting_survivor(const struct spot *spot)
{
	return is_survivor(spot) && spot->peer->wish != PLACE_ACTIVE;
}

/* There is nothing to keep: its worker said, of what was asked of it last, that it
 * has no copy.  One that failed may get it yet, unless its peer is leaving. */
static bool holds_nothing(const struct spot *spot)
{
	const struct copy_status status = copy_status(spot->copy);

	if (is_ahead(spot) || status.health == COPY_DAMAGED || status.holds != HOLDS_NOTHING)
		return false;
	return status.is_gone || (status.progress == PROGRESS_FAILED && leaving(spot));
}

/* Failed long enough that somebody else may be better.  A new generation changes
 * nothing about it until its worker reports: it is not read from the state. */
static bool failed_long(const struct copy *c, int64_t now_us)
{
	return c->attempts >= COPY_FAILED_ATTEMPTS || c->failure == FAILURE_NO_SPACE ||
	       (c->failing_since > 0 && add_us(c->failing_since, COPY_FAILED_US) <= now_us);
}

enum cure { CURE_NONE, CURE_OTHER_PEER, CURE_PERHAPS };

/* What another peer may change about a failure. */
static enum cure cure_of(uint8_t failure)
{
	static const enum cure cures[] = {
		[FAILURE_NONE] = CURE_NONE,
		[FAILURE_STALLED] = CURE_PERHAPS,
		[FAILURE_UNREACHABLE] = CURE_OTHER_PEER,
		[FAILURE_REFUSED] = CURE_OTHER_PEER,
		[FAILURE_NO_SPACE] = CURE_OTHER_PEER,
		[FAILURE_INVALID] = CURE_NONE,
		[FAILURE_OTHER] = CURE_PERHAPS,
		[FAILURE_DENIED] = CURE_NONE,
		[FAILURE_QUOTA] = CURE_NONE,
	};

	return failure < ARRAY_LEN(cures) ? cures[failure] : CURE_NONE;
}

static bool failed_before(const struct spot *a, const struct spot *b)
{
	if (a->copy->failing_since != b->copy->failing_since)
		return a->copy->failing_since < b->copy->failing_since;
	return a->copy->peer_no < b->copy->peer_no;
}

/* Content that nobody has must not be chased through all peers: a fetch that does
 * not get on is tried elsewhere only if the content is pinned somewhere, and only
 * the first CHASE_MAX of such copies count as failing. */
static void read_failures(struct step *s)
{
	struct spot *chase[CHASE_MAX] = { 0 };
	bool obtainable = false;

	for (size_t i = 0; i < s->n_spots; i++)
		obtainable |= is_good(s, &s->spots[i]) || is_resting_survivor(&s->spots[i]);
	for (size_t i = 0; i < s->n_spots; i++) {
		struct spot *spot = &s->spots[i];
		const struct copy *c = spot->copy;
		enum cure cure;

		if (!c || copy_status(c).was_complete || c->failure == FAILURE_NONE)
			continue;
		if (!failed_long(c, s->view->now_us)) {
			if (c->desired && c->failing_since > 0)
				look_again_at(s, add_us(c->failing_since, COPY_FAILED_US));
			continue;
		}
		/* Another node may complete the content from damaged copies. */
		cure = copy_is_damaged(c) && c->failure != FAILURE_DENIED ? CURE_OTHER_PEER
									  : cure_of(c->failure);
		if (cure == CURE_NONE || (cure == CURE_PERHAPS && !obtainable))
			continue;
		spot->failing = cure == CURE_OTHER_PEER;
		for (size_t k = 0; k < CHASE_MAX && cure == CURE_PERHAPS && spot; k++) {
			if (!chase[k] || failed_before(spot, chase[k])) {
				struct spot *later = chase[k];

				chase[k] = spot;
				spot = later;
			}
		}
	}
	for (size_t k = 0; k < CHASE_MAX && chase[k]; k++)
		chase[k]->failing = true;
}

static bool is_one_block(const struct step *s)
{
	const struct slice cid = s->view->requests[0].request->create
					 ? s->view->requests[0].request->create->cid
					 : (struct slice){ 0 };

	return cid_is_raw(cid);
}

/* Only an order reduces a DAG to its root, and a direct request is not charged before that (rule R14). */
static bool keeps_unwanted_dag(const struct step *s, const struct copy *c)
{
	if (s->n_demands == 0 || s->mode != PIN_DIRECT)
		return false;
	if (s->view->restored || is_one_block(s))
		return false;
	return copy_survives_as_dag(c);
}

/* One whose node is absent is desired again as a lost copy, so that it stops counting. */
static bool can_revive(const struct step *s, const struct spot *spot)
{
	if (spot->copy && is_absent(spot))
		return copy_is_survivor(spot->copy) || copy_is_kept_unordered(spot->copy);
	return is_survivor(spot) &&
	       (spot->peer->wish == PLACE_ACTIVE || keeps_unwanted_dag(s, spot->copy));
}

/* The good copies, apart from that of `without`, which may be NULL. */
static struct other_copies count_good(const struct step *s, const struct demand *d,
				      const struct spot *without)
{
	struct other_copies n = { 0 };

	for (const struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		if (spot == without || !is_good(s, spot))
			continue;
		n.all++;
		n.allowed += demand_allows(d, spot->peer);
	}
	return n;
}

/* A survivor is desired again while a request lacks its minimum, because the repair of the other
 * copies may never succeed.  The placement sees it as desired already, and so stays as it is. */
static void revive_survivors(struct step *s)
{
	struct spot *const end = s->spots + s->n_spots;
	bool any = false;

	for (const struct spot *spot = s->spots; spot < end; spot++)
		any |= can_revive(s, spot);
	for (const struct demand *d = s->demands; any && d < s->demands + s->n_demands; d++) {
		const struct other_copies good = count_good(s, d, NULL);

		if (d->keeps_only) /* it picks survivors itself */
			continue;
		if (good.allowed >= (unsigned)d->rf_min)
			continue;
		for (struct spot *spot = s->spots; spot < end; spot++)
			spot->revived |=
				can_revive(s, spot) &&
				!copy_is_excess(d->rf_max, demand_allows(d, spot->peer), good);
	}
}

static bool has_good_copy(const void *step, uint32_t peer_no)
{
	const struct step *s = step;

	for (size_t i = 0; i < s->n_spots; i++)
		if (s->spots[i].peer_no == peer_no)
			return s->spots[i].wanted && is_good(s, &s->spots[i]);
	return false;
}

/* May this copy, which has no place any more, go?  The demands that it counts for
 * decide; one that counts for none was of use to some demand before that changed
 * and may be what the others are fetched from: then all decide. */
static bool may_go(const struct step *s, const struct spot *spot)
{
	static const struct place_peer nowhere;
	const struct place_peer *peer = spot->peer ? spot->peer : &nowhere;
	bool counts = false, ready = true, all_ready = true;

	if (s->n_demands == 0 || holds_nothing(spot))
		return true;
	for (size_t k = 0; k < s->n_demands; k++) {
		const struct demand *d = &s->demands[k];
		bool fewer = drain_allows_fewer(spot->peer, s->view->peers, s->view->n_peers,
						d->zones, d->tags, has_good_copy, s);
		bool ok = d->satisfied || (leaving(spot) && d->full) || fewer;

		if (!d->has_minimum && !fewer) /* the pre-unpin check would refuse (R11) */
			return false;
		ok |= d->keeps_only && copy_status(spot->copy).holds == HOLDS_NOTHING;
		all_ready &= ok;
		if (demand_allows(d, peer)) {
			counts = true;
			ready &= ok;
		}
	}
	return counts ? ready : all_ready;
}

/* It was found on a node that is being drained.  That order explains its removal, once an entry has
 * another copy. */
static bool is_drained_find(const struct step *s, const struct spot *spot)
{
	if (!spot->found || s->n_demands == 0)
		return false;
	return spot->peer && spot->peer->wish == PLACE_DRAINING;
}

/* No entry takes a damaged copy, and no worker repairs one without an order.  It is surplus once an entry has
 * the whole DAG elsewhere. */
static bool is_damaged_duplicate(const struct step *s, const struct spot *spot)
{
	if (s->n_demands == 0 || s->mode != PIN_RECURSIVE)
		return false;
	return is_ahead(spot) && copy_is_damaged(spot->copy);
}

/* Whether it is a whole copy without a place, which every demand can do without (excess.h). */
static bool is_excess(const struct step *s, const struct spot *spot)
{
	if (spot->wanted || spot->unexplained)
		return false;
	if (!is_good(s, spot) && !(is_stray(spot) && is_survivor(spot)))
		return false;
	for (const struct demand *d = s->demands; d < s->demands + s->n_demands; d++)
		if (!d->satisfied && !copy_is_excess(d->rf_max, demand_allows(d, spot->peer),
						     count_good(s, d, spot)))
			return false;
	return true;
}

/* Copies on nodes that are being drained go first. */
static void give_up_excess(struct step *s)
{
	struct spot *const end = s->spots + s->n_spots;

	for (struct spot *spot = s->spots; spot < end; spot++)
		spot->gone |= leaving(spot) && is_excess(s, spot);
	for (struct spot *spot = s->spots; spot < end; spot++)
		spot->gone |= is_excess(s, spot);
}

/* Marks the copies that go now.  This changes nothing about where the others shall be: they were
 * picked without these, and the content stays obtainable, for something else is pinned. */
static void give_up(struct step *s)
{
	for (size_t i = 0; i < s->n_spots; i++) {
		struct spot *spot = &s->spots[i];

		if (spot->wanted)
			continue;
		if (spot->unexplained)
			spot->gone = (is_drained_find(s, spot) || is_damaged_duplicate(s, spot)) &&
				     may_go(s, spot);
		else
			spot->gone = (is_desired(spot) || is_stray(spot)) && may_go(s, spot);
	}
}

/*
 * When to look again though nothing was told.
 */

/* That a silent peer answers, or has room for what is larger than others, nobody tells: somebody
 * has to look.  Of peers that come back from the dead or from a pause, get room or another zone the
 * reconciler does tell, but not whoever decides at that very moment.  So the pauses double, from
 * the last time that something was asked for: else one dead peer would have all its CIDs looked at
 * again and again for as long as it is away. */
static void look_until_it_fits(struct step *s)
{
	const struct reconcile_view *v = s->view;
	int64_t waits = v->now_us - max_us(s->asked_at, s->retry_at);

	s->plan.uncertain |= v->others.exist;
	look_again_in(s, max_us(s->policy->recheck_us, min_us(waits, US_PER_DAY)));
	for (size_t i = 0; i < v->n_peers; i++) {
		const struct place_peer *peer = &v->peers[i];
		bool silent = peer->health == HEALTH_SUSPECT || peer->health == HEALTH_DOWN;
		bool roomy = s->refusals[i] == PLACE_NOT_ENOUGH_SPACE &&
			     !reserve_is_full(peer, s->policy->keep_free_bytes, 1);

		if (silent || roomy)
			look_again_in(s, s->policy->recheck_us);
	}
}

/*
 * What to write.
 */

static void write_half(struct step *s, const struct spot *spot, bool desired,
		       enum copy_reason reason)
{
	struct copy *c = &s->desired[s->plan.n_desired++];

	if (spot->copy)
		*c = *spot->copy;
	assert(s->view->next_gen > c->gen);
	c->reason = (uint8_t)(desired ? copy_reason_to_store(c, reason) : reason);
	c->peer_no = spot->peer_no;
	c->gen = s->view->next_gen;
	c->desired = desired;
	if (desired) { /* an unpin is done in the form that was pinned */
		c->mode = s->mode;
		c->priority = s->priority;
	}
	c->assigned_at = s->view->now_us;
	assert(copy_status(c).report < REPORT_CURRENT);
	if (!spot->peer || spot->peer->wish == PLACE_FORGOTTEN ||
	    (reason == REASON_LOST && is_absent(spot)))
		return; /* there is nobody to tell */
	s->publish[s->plan.n_publish++] = c->peer_no;
	if (reachable(spot))
		look_again_in(s, s->policy->republish_us);
}

/* Some copy lies where it cannot stay. */
static bool replaces(const struct step *s)
{
	for (size_t i = 0; i < s->n_spots; i++) {
		const struct spot *spot = &s->spots[i];

		if (is_desired(spot) && !spot->wanted)
			return true;
	}
	return false;
}

static enum copy_reason reason_to_add(const struct step *s, const struct spot *spot)
{
	for (size_t k = 0; k < s->n_demands; k++) {
		if (s->demands[k].rf_max == REPLICAS_EVERYWHERE && s->demands[k].picked[spot->at])
			return REASON_EVERYWHERE;
	}
	if (!replaces(s))
		return REASON_REQUESTED;
	return s->policy->rebalance ? REASON_REBALANCED : REASON_REPLACED;
}

/* An owner asked to try again at once, or asked for it anew, and nobody told its worker yet. */
static bool retry_asked(const struct step *s, const struct copy *c)
{
	return copy_status(c).progress == PROGRESS_FAILED &&
	       max_us(s->retry_at, s->asked_at) > past(s, c->assigned_at);
}

/* A pinned DAG is reduced to its root when only that is wanted (rule R14), unless that frees nothing,
 * or a restored store may have lost the request for it. */
static bool other_mode(const struct step *s, const struct copy *c)
{
	return c->mode < s->mode ||
	       (c->mode > s->mode &&
		(!copy_settled(c) || (!s->view->restored && !is_one_block(s))));
}

/* Only the root block is wanted.  The node has the DAG, holds the root while it fetches the DAG, or fails to fetch it. */
static bool is_too_wide(const struct step *s, const struct copy *c)
{
	if (!copy_settled(c) && !copy_counts_for(c, PIN_DIRECT) && !copy_has_failed(c))
		return false;
	return c->mode > s->mode && other_mode(s, c);
}

/* That a rebalance put it there counts until it goes (demand.c). */
static enum copy_reason reason_to_renew(const struct copy *c, enum copy_reason reason)
{
	return c->reason == REASON_REBALANCED ? REASON_REBALANCED : reason;
}

/* The order that once marked a copy as lost would do so again. */
static enum copy_reason reason_to_repeat(const struct copy *c)
{
	return copy_counts_for(c, PIN_DIRECT) ? REASON_CHANGED : (enum copy_reason)c->reason;
}

/* A copy that shall be there: is it, as it should be? */
static void keep(struct step *s, const struct spot *spot)
{
	const struct copy *c = spot->copy;

	if (!is_desired(spot)) {
		write_half(s, spot, true, reason_to_add(s, spot));
		return;
	}
	if (other_mode(s, c) || (c->priority != s->priority && !copy_settled(c)))
		write_half(s, spot, true, reason_to_renew(c, REASON_CHANGED));
	else if (copy_status(c).progress == PROGRESS_CONTRARY)
		write_half(s, spot, true, reason_to_renew(c, REASON_LOST));
	else if (is_ahead(spot) || retry_asked(s, c))
		write_half(s, spot, true, reason_to_repeat(c));
}

/* Did one that ended want a copy there? */
static bool an_end_explains(const struct step *s, const struct spot *spot)
{
	for (size_t i = 0; i < s->view->n_requests; i++) {
		const struct wanted_request *w = &s->view->requests[i];

		const struct fact *asked = w->request->revision;

		if (!w->wanted && w->request->end && asked && spot->peer &&
		    zone_allowed(asked->zones, spot->peer->zone) &&
		    tags_cover(spot->peer->tags, asked->peer_tags))
			return true;
	}
	return false;
}

static enum copy_reason reason_to_drop(const struct step *s, const struct spot *spot)
{
	/* That nothing wants it although nothing has ended is a loss of facts, not an end. */
	if (s->n_demands == 0)
		return s->some_ended ? REASON_ENDED : REASON_SURPLUS;
	if (leaving(spot))
		return REASON_DRAINED;
	if (spot->peer->health == HEALTH_DEAD || spot->failing)
		return REASON_REPLACED;
	if (an_end_explains(s, spot))
		return REASON_ENDED;
	return s->policy->rebalance ? REASON_REBALANCED : REASON_SURPLUS;
}

/* A copy that has no place any more. */
static void let_go(struct step *s, const struct spot *spot)
{
	enum copy_reason reason = reason_to_drop(s, spot);
	bool ended = reason == REASON_ENDED && s->some_ended;
	bool told = reason == REASON_DRAINED && spot->peer; /* by an operator */

	write_half(s, spot, false, reason);
	/* Whatever generation it answers: Kubo had it when its worker last told. */
	if (!ended && !told && copy_status(spot->copy).holds != HOLDS_NOTHING)
		s->given_up[s->plan.n_given_up++] = spot->peer_no;
}

/* A worker keeps the DAG if a new request overtakes its reduction.  The record has to follow, or the DAG
 * would stay after that request.  A direct pin of a raw block is a whole copy too. */
static bool held_in_other_mode(const struct step *s, const struct copy *c)
{
	if (c->mode < s->mode)
		return c->reason == REASON_CHANGED || copy_hides_dag(c) || is_one_block(s);
	return is_too_wide(s, c);
}

/* A whole stray on a paused or draining node is charged without an order, but only within the request's maximum. */
static bool is_uncharged_stray(const struct step *s, const struct demand *d,
			       const struct spot *spot)
{
	const struct copy_need need = { .mode = s->mode, .is_one_block = is_one_block(s) };

	if (!is_resting_survivor(spot) || !copy_use(spot->copy, need).is_charged)
		return false;
	return !d->keeps_only && copy_is_excess(d->rf_max, false, count_good(s, d, spot));
}

/* No worker repairs a copy without an order, and its other blocks may be the only ones left. */
static bool is_repairable_stray(const struct demand *d, const struct spot *spot)
{
	if (d->keeps_only || !is_up(spot))
		return false;
	return spot->peer->wish == PLACE_ACTIVE && copy_is_damaged(spot->copy);
}

/* A stray that a request may need for long gets a record, so that it is measured and charged (R14). */
static bool is_needed_stray(const struct step *s, const struct spot *spot)
{
	if (!is_stray(spot) || s->view->restored)
		return false;
	for (const struct demand *d = s->demands; d < s->demands + s->n_demands; d++) {
		if (d->has_minimum)
			continue;
		if (can_revive(s, spot) || is_uncharged_stray(s, d, spot) ||
		    is_repairable_stray(d, spot))
			return true;
	}
	return false;
}

/* A copy that has no place any more but is needed until others are pinned. */
static void hold_on(struct step *s, const struct spot *spot)
{
	s->plan.n_held++;
	look_until_it_fits(s);
	if (is_desired(spot) && is_absent(spot) && copy_counts_for(spot->copy, PIN_DIRECT))
		write_half(s, spot, true, REASON_LOST);
	else if (is_desired(spot) && !spot->unexplained && held_in_other_mode(s, spot->copy))
		write_half(s, spot, true, REASON_CHANGED);
	else if (is_desired(spot) &&
		 (is_ahead(spot) || (spot->failing && retry_asked(s, spot->copy))))
		write_half(s, spot, true, reason_to_repeat(spot->copy));
	else if (is_needed_stray(s, spot))
		write_half(s, spot, true, is_absent(spot) ? REASON_LOST : REASON_REPLACED);
}

/*
 * What was written before.
 */

/* When its worker last gave, or was given, news of this generation. */
static int64_t news_at(const struct step *s, const struct copy *c)
{
	int64_t told, assigned = past(s, c->assigned_at);

	if (copy_status(c).report != REPORT_CURRENT)
		return assigned;
	told = past(s, c->observed_at);
	/* Both times are by the worker's clock: how long it waits is sure, until when is not. */
	if (copy_status(c).progress == PROGRESS_FAILED && c->next_at > c->observed_at &&
	    !is_unknown(s, c->observed_at))
		told = add_us(told, sub_us(c->next_at, c->observed_at));
	return max_us(assigned, told);
}

/* R10: an assignment that nobody reports on is sent again; the pauses double, for
 * a long queue is no loss.  And at once when somebody asked for it since: it tells his origins. */
static void remind(struct step *s, const struct spot *spot)
{
	const struct copy *c = spot->copy;
	int64_t now = s->view->now_us, news = news_at(s, c);
	int64_t due = add_us(news, s->policy->republish_us);
	const bool comes_back = !s->policy->workers_poll || copy_has_failed(c);

	if (is_ahead(spot)) /* it would only answer with its higher generation, each time */
		return;
	if (!reachable(spot)) { /* it asks for its open assignments when it was down itself */
		if (comes_back && spot->peer && spot->peer->health == HEALTH_DOWN)
			look_again_in(s, s->policy->recheck_us);
		return;
	}
	if (due > now && s->asked_at <= news && !copy_is_lost(c)) {
		if (comes_back)
			look_again_at(s, due);
		return;
	}
	s->publish[s->plan.n_publish++] = c->peer_no;
	if (comes_back)
		look_again_in(s, max_us(s->policy->republish_us, min_us(now - news, US_PER_DAY)));
}

static void forget_later(struct step *s, const struct spot *spot)
{
	if (spot->failing && s->n_demands > 0)
		return;
	if (spot->over_at <= s->view->now_us)
		s->forget[s->plan.n_forget++] = spot->peer_no;
	else
		look_again_at(s, spot->over_at);
}

/* With two workers for one node, a fetch can end after the removal that was to stop it.  No record would
 * explain that pin. */
static bool removal_is_overtaken(const struct step *s, const struct spot *spot)
{
	if (!spot->copy || spot->copy->desired || !copy_settled(spot->copy))
		return false;
	for (size_t i = 0; i < s->view->n_pinned_late; i++)
		if (s->view->pinned_late[i] == spot->peer_no)
			return !s->view->restored && reachable(spot);
	return false;
}

static void settle(struct step *s, const struct spot *spot)
{
	size_t written = s->plan.n_desired;

	if (spot->wanted)
		keep(s, spot);
	else if (spot->gone)
		let_go(s, spot);
	else if (spot->revived)
		write_half(s, spot, true, is_absent(spot) ? REASON_LOST : REASON_REPLACED);
	else if (is_desired(spot) || is_stray(spot))
		hold_on(s, spot);
	else if (removal_is_overtaken(s, spot))
		write_half(s, spot, false, (enum copy_reason)spot->copy->reason);
	if (!spot->copy || s->plan.n_desired > written)
		return;
	if (spot->over_at > 0)
		forget_later(s, spot);
	else if (!copy_settled(spot->copy))
		remind(s, spot);
	else if (s->view->doubted && is_desired(spot) && reachable(spot))
		s->publish[s->plan.n_publish++] = spot->peer_no;
}

static void place(struct step *s)
{
	for (size_t i = 0; i < s->n_spots; i++)
		s->spots[i].gone = false;
	s->plan.missing = 0;
	s->plan.lacks_minimum = false;
	demands_place(s);
	demands_judge(s);
	give_up(s);
	give_up_excess(s);
}

/* The next step will see a needed stray as a holder, so this one must place with it too (rule R9). */
static bool record_strays(struct step *s)
{
	bool any = false;

	for (struct spot *spot = s->spots; spot < s->spots + s->n_spots; spot++) {
		if (!is_stray(spot) || spot->wanted || spot->revived)
			continue;
		spot->recorded = is_needed_stray(s, spot);
		any |= spot->recorded;
	}
	return any;
}

struct reconcile_plan reconcile_step(const struct reconcile_view *view,
				     const struct reconcile_policy *policy, struct arena *mem)
{
	struct step s = { .view = view, .policy = policy, .mem = mem };

	assert(view->now_us >= 0);
	assert(policy->republish_us > 0 && policy->recheck_us > 0 && policy->forget_us > 0);
	demands_read(&s);
	read_spots(&s);
	read_failures(&s);
	revive_survivors(&s);
	place(&s);
	if (record_strays(&s))
		place(&s);

	s.desired = arena_new_array(mem, struct copy, s.n_spots);
	s.publish = arena_new_array(mem, uint32_t, s.n_spots);
	s.forget = arena_new_array(mem, uint32_t, s.n_spots);
	s.given_up = arena_new_array(mem, uint32_t, s.n_spots);
	for (size_t i = 0; i < s.n_spots; i++)
		settle(&s, &s.spots[i]);

	for (size_t i = 0; i < s.n_spots; i++) /* drain_allows_fewer() asks every peer */
		s.plan.uncertain |= view->others.exist && s.spots[i].copy && s.spots[i].peer &&
				    s.spots[i].peer->allow_fewer;
	if (s.plan.missing > 0)
		look_until_it_fits(&s);
	if (view->pending_until > view->now_us)
		look_again_at(&s, view->pending_until);
	s.plan.desired = s.desired;
	s.plan.publish = s.publish;
	s.plan.forget = s.forget;
	s.plan.given_up = s.given_up;
	s.plan.refusals = s.refusals;
	return s.plan;
}
