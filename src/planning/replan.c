#include "planning/replan.h"

#include "base/alloc.h"
#include "base/log.h"
#include "model/version.h"
#include "planning/bury.h"
#include "planning/deferring.h"
#include "planning/entries.h"
#include "planning/loss_check.h"
#include "planning/picture.h"
#include "planning/replaced.h"
#include "planning/replan_trace.h"
#include "planning/restore_hold.h"
#include "planning/waits.h"
#include "planning/wanted.h"
#include "reconcile/shortlist.h"
#include "service/everywhere.h"
#include "service/forgotten.h"
#include "service/recovery.h"

#define FORGET_AHEAD 16 /* parts of the time after which facts go */

struct replanner {
	struct replan_options options;
	struct replan_policy policy;
	struct node_views *own_views; /* if the options name none */
	struct replan_role *own_role; /* likewise */
	struct cached *view;          /* the struct node_view of the next three; NULL: none yet */
	struct peers peers;           /* `at` is a copy, which follows the reservations */
	size_t n_zones;
	struct holds holds;
	bool marked_everywhere;
	uint64_t forgotten;   /* everybody knows that facts below this version may go */
	unsigned guard_least; /* for all shards */
	struct entry_keeper entries;
	uint64_t settled_shards; /* that no other process plans, as of this batch */
};

/* One CID's way through a batch.  decide() may run several times for it. */
struct look {
	struct replanner *r;
	const struct replan_item *item;
	struct loss_check *losses;
	struct bus_msg *assign; /* for the desired halves of all rounds, as they are now */
	size_t n_assign;
	bool woken_done;           /* the item's wake rows were handed in for removal */
	int64_t wake_at;           /* the earliest wake row written; 0 = none */
	bool changed;              /* anything was written */
	bool expired;              /* a request came to its end */
	bool admitted;             /* its assignments were counted and may go: throttle.h */
	bool restored;             /* a restore holds some of its copies back */
	bool owed;                 /* it writes rows that an earlier pass has deferred */
	struct wake spent;         /* of the last round; due_at 0: none */
	struct bus_msg *reminders; /* likewise */
	size_t n_reminders;
	unsigned guarded, unplaced;
	const uint32_t *guarded_peers; /* `guarded` of them */
	uint32_t *counted;             /* peers whose copies the guard let go, in any round */
	size_t n_counted;
	const struct wanted_request *waiting; /* the requests, if a copy may wait for blocks */
	size_t n_waiting;
	struct copies_change copies; /* of the last round; all zero: none */
	struct outcome outcome;      /* of all rounds: each follows one that was written */
};

struct replanner *replanner_new(const struct replan_options *options)
{
	struct replanner *r = xcalloc(1, sizeof(*r));

	r->options = *options;
	r->policy = *options->policy;
	r->guard_least = r->policy.guard.least;
	if (!options->views)
		r->options.views = r->own_views = node_views_new();
	if (!options->role)
		r->options.role = r->own_role = replan_role_new();
	r->entries.docs = (struct documents){ .store = options->store, .clock = options->clock };
	return r;
}

void replanner_free(struct replanner *r)
{
	if (!r)
		return;
	cached_release(r->view);
	xfree(r->peers.at);
	node_views_free(r->own_views);
	replan_role_free(r->own_role);
	xfree(r);
}

void replanner_rebalance(struct replanner *r, bool on)
{
	r->options.role->rebalance = on;
}

void replanner_forget_peers(struct replanner *r)
{
	node_views_forget(r->options.views);
}

void replanner_force(struct replanner *r, bool on)
{
	r->options.role->force = on;
}

bool replanner_is_restored(const struct replanner *r)
{
	return r->holds.restored_at > 0;
}

static void adopt_view(struct replanner *r, struct cached *entry)
{
	const struct node_view *view = entry->value;

	cached_release(r->view);
	r->view = cached_retain(entry);
	xfree(r->peers.at);
	r->peers = view->peers;
	r->peers.at = xcalloc(view->peers.n + 1, sizeof(*r->peers.at));
	for (size_t i = 0; i < view->peers.n; i++)
		r->peers.at[i] = view->peers.at[i];
	r->n_zones = view->n_zones;
	r->holds = view->holds;
	r->policy.guard.least = guard_share(r->guard_least, shards_owned(&r->options.shards));
	r->policy.reconcile.workers_poll = !store_is_atomic(r->options.store);
	r->entries.knows_owner = false;
}

static bool refresh_peers(struct replanner *r, struct err *err)
{
	const struct node_source source = { .store = r->options.store,
					    .clock = r->options.clock,
					    .watch = r->options.watch,
					    .reservations = r->options.reservations,
					    .throttles = r->options.throttles,
					    .max_age_us = r->policy.peers_refresh_us };
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!node_views_get(r->options.views, &source, &entry, err))
		return false;
	if (entry != r->view)
		adopt_view(r, entry);
	r->policy.reconcile.rebalance = r->options.role->rebalance;
	return reservations_tell(r->options.reservations, &r->peers, err);
}

/* ---- the view after what was reported and what is due ------------------------- */

static bool look_at(struct replanner *r, const struct cid_view *view,
		    const struct replan_item *item, int64_t now_us, struct arena *mem,
		    struct picture *p, struct err *err)
{
	picture_take_reports(p, view, item, mem);
	for (size_t i = 0; i < item->n_woken; i++)
		p->doubted |= item->woken[i].cause == WAKE_RETRY;
	return wanted_requests(r->options.store, view, now_us, mem, &p->requests, &p->n_requests,
			       &p->pending, err);
}

static bool mark_everywhere(void *store, struct err *err)
{
	return everywhere_mark(store, err);
}

static bool note_everywhere(struct replanner *r, const struct picture *p, struct err *err)
{
	for (size_t i = 0; i < p->n_requests && !r->marked_everywhere; i++) {
		if (!p->requests[i].wanted ||
		    p->requests[i].request->revision->rf_max != REPLICAS_EVERYWHERE)
			continue;
		if (!single_flight_run(r->options.role->marks, SLICE_LIT(""), mark_everywhere,
				       r->options.store, err))
			return false;
		r->marked_everywhere = true;
	}
	return true;
}

/* Whoever sees a live request past its expiry ends it, judging the revision seen. */
static void end_expired(struct amendments *a, int64_t now_us)
{
	for (size_t i = 0; i < a->n_requests; i++) {
		const struct request *r = a->requests[i].request;

		if (r->life != REQUEST_LIVE || r->revision->expires_at == 0 ||
		    r->revision->expires_at > now_us)
			continue;
		amendments_end(a, i,
			       (struct fact){ .cause = END_BY_TTL,
					      .judged_rev = r->revision->rev,
					      .stamps = r->revision->stamps });
	}
}

/* Adds the records that are due, at version `rev`, to the picture. */
static bool amend(struct replanner *r, struct picture *p, struct amendments a, int64_t now_us,
		  bool dry_run, struct err *err)
{
	const struct entries_view view = { .copies = p->copies,
					   .n_copies = p->n_copies,
					   .peers = r->peers.at,
					   .n_peers = r->peers.n,
					   .holds = &r->holds,
					   .now_us = now_us };

	a.requests = p->requests;
	a.n_requests = p->n_requests;
	end_expired(&a, holds_expiry_time(&r->holds, now_us));
	p->expired = a.n_facts > 0;
	replaced_amend(&a);
	if (!entries_amend(&r->entries, &view, dry_run, &a, err))
		return false;
	p->requests = a.requests;
	p->n_requests = a.n_requests;
	p->facts = a.facts;
	p->n_facts = a.n_facts;
	return true;
}

/* ---- the guard ------------------------------------------------------------------ */

static bool is_counted(const struct look *look, uint32_t peer_no)
{
	for (size_t i = 0; i < look->n_counted; i++)
		if (look->counted[i] == peer_no)
			return true;
	return false;
}

/* A decision that is made again follows one that was written: what the guard let go then is gone,
 * and is neither counted twice nor given back. */
static void ask_guard(struct look *look, struct reconcile_plan *plan, struct arena *mem)
{
	struct replanner *r = look->r;
	uint32_t *counted = arena_new_array(mem, uint32_t, look->n_counted + plan->n_given_up);
	size_t n = look->n_counted;

	look->guarded = 0;
	if (n > 0)
		memcpy(counted, look->counted, n * sizeof(*counted));
	for (size_t i = 0; i < plan->n_given_up; i++)
		if (!is_counted(look, plan->given_up[i]))
			counted[n++] = plan->given_up[i];
	if (n == look->n_counted || r->options.role->force)
		return;
	/* One by one, so that a CID with more surplus than a pass allows still gets its turn. */
	look->counted = counted;
	while (look->n_counted < n && replan_role_give_up(r->options.role, &r->policy.guard))
		look->n_counted++;
	if (look->n_counted == n)
		return;
	plan->given_up = look->guarded_peers = counted + look->n_counted;
	plan->n_given_up = look->guarded = (unsigned)(n - look->n_counted);
	guard_strip(plan, mem);
}

static bool is_removed(const void *replanner, uint32_t peer_no)
{
	const struct replanner *r = replanner;

	for (size_t i = 0; i < r->peers.n; i++)
		if (r->peers.at[i].peer_no == peer_no)
			return r->peers.at[i].wish == PLACE_FORGOTTEN;
	return false;
}

struct removed_peers replanner_removed_peers(const struct replanner *r)
{
	return (struct removed_peers){ .has = is_removed, .ctx = r };
}

/* Returns how many of `peers` are left.  A release would unpin nothing on the others. */
static size_t drop_removed(const struct replanner *r, uint32_t *peers, size_t n)
{
	size_t left = 0;

	for (size_t i = 0; i < n; i++)
		if (!is_removed(r, peers[i]))
			peers[left++] = peers[i];
	return left;
}

/* Takes out of the plan what a restore or the guard holds back, and schedules the next pass. */
static void hold_back(struct look *look, const struct picture *p, struct reconcile_plan *plan,
		      int64_t now_us, struct arena *mem)
{
	int64_t again = now_us + look->r->policy.guard.window_us;
	uint32_t *peers;
	const size_t held =
		restore_hold_back(&look->r->holds, p->copies, p->n_copies, plan, mem, &peers);
	size_t n = drop_removed(look->r, peers, held);

	ask_guard(look, plan, mem);
	look->restored = n > 0;
	if (n > 0) {
		for (unsigned i = 0; i < look->guarded; i++)
			peers[n++] = look->guarded_peers[i];
		look->guarded_peers = peers;
		look->guarded = (unsigned)n;
	}
	if (held + look->guarded > 0 && (plan->next_at == 0 || again < plan->next_at))
		plan->next_at = again;
}

/* ---- the decision ----------------------------------------------------------------- */

static bool is_planned_anew(const struct reconcile_plan *plan, uint32_t peer_no)
{
	for (size_t i = 0; i < plan->n_desired; i++)
		if (plan->desired[i].peer_no == peer_no)
			return true;
	for (size_t i = 0; i < plan->n_forget; i++)
		if (plan->forget[i] == peer_no)
			return true;
	return false;
}

/* The copies once reports and plan are written, in any order. */
static struct copy *copies_then(const struct picture *p, const struct reconcile_plan *plan,
				struct arena *mem, size_t *n)
{
	struct copy *then = arena_new_array(mem, struct copy, plan->n_desired + p->n_copies);

	*n = 0;
	for (size_t i = 0; i < plan->n_desired; i++)
		then[(*n)++] = plan->desired[i];
	for (size_t i = 0; i < p->n_copies; i++)
		if (!is_planned_anew(plan, p->copies[i].peer_no))
			then[(*n)++] = p->copies[i];
	return then;
}

static void note_change(struct look *look, const struct cid_view *view, const struct picture *p,
			const struct reconcile_plan *plan, int64_t now_us, struct arena *mem)
{
	size_t n_then;
	const struct copy *then = copies_then(p, plan, mem, &n_then);
	const struct outcome_view seen = {
		.before = view->copies,
		.n_before = view->n_copies,
		.after = p->copies,
		.n_after = p->n_copies,
		.then = then,
		.n_then = n_then,
		.reported = p->reported,
		.n_reported = p->n_reported,
		.requests = p->requests,
		.n_requests = p->n_requests,
		.zones = store_zones_of(look->r->options.store, p->copies, p->n_copies, mem),
		.removed = replanner_removed_peers(look->r),
		.now_us = now_us,
	};

	look->copies =
		(struct copies_change){ view->cid, view->copies, then, view->n_copies, n_then };
	reservations_change(look->r->options.reservations, &look->copies, &look->r->peers);
	outcome_add(&look->outcome, outcome_of(&seen, mem), mem);
}

static void address_one(struct look *look, const struct picture *p,
			const struct reconcile_plan *plan, uint32_t peer_no,
			const struct request *requests, struct arena *mem)
{
	struct copy copy = { .peer_no = peer_no };

	for (size_t i = 0; i < look->n_assign; i++)
		if (look->assign[i].peer_no == peer_no)
			return;
	for (size_t i = 0; i < p->n_copies; i++)
		if (p->copies[i].peer_no == peer_no)
			copy = p->copies[i];
	for (size_t i = 0; i < plan->n_desired; i++)
		if (plan->desired[i].peer_no == peer_no)
			copy_merge(&copy, &plan->desired[i]);
	if (copy.gen > 0)
		look->assign[look->n_assign++] =
			assignment(&copy, look->item->cid, requests, p->n_requests, mem);
}

/* What an earlier round decided may be written by now, then this one has nothing to say of it
 * and its worker is still to be told. */
static void address(struct look *look, const struct picture *p, const struct reconcile_plan *plan,
		    struct arena *mem)
{
	struct request *requests = arena_new_array(mem, struct request, p->n_requests);
	const struct bus_msg *before = look->assign;
	size_t n_before = look->n_assign;

	for (size_t i = 0; i < p->n_requests; i++)
		requests[i] = *p->requests[i].request;
	look->assign = arena_new_array(mem, struct bus_msg, n_before + plan->n_publish);
	look->n_assign = 0;
	for (size_t i = 0; i < n_before; i++)
		address_one(look, p, plan, before[i].peer_no, requests, mem);
	for (size_t i = 0; i < plan->n_publish; i++)
		address_one(look, p, plan, plan->publish[i], requests, mem);
	/* A worker that lost an assignment has not found it among its open copies until now. */
	look->n_reminders = 0;
	if (look->owed)
		look->reminders = arena_new_array(mem, struct bus_msg, p->n_copies);
	for (size_t i = 0; look->owed && i < p->n_copies; i++) {
		const struct copy *copy = &p->copies[i];

		if (copy_status(copy).report < REPORT_CURRENT &&
		    !is_planned_anew(plan, copy->peer_no))
			look->reminders[look->n_reminders++] =
				assignment(copy, look->item->cid, requests, p->n_requests, mem);
	}
}

/* Only an end tells that copies may go.  Where nothing else wants the CID it stays until they
 * have gone, and else until those have gone that have no place any more. */
static bool ends_are_told(const struct picture *p, const struct reconcile_plan *plan)
{
	if (p->n_copies == 0)
		return true;
	if (plan->n_held > 0)
		return false;
	for (size_t i = 0; i < p->n_requests; i++)
		if (p->requests[i].wanted)
			return true;
	return false;
}

/* How many of the item's wake rows stand for a change, and not merely for the end of a wait. */
static size_t count_covers(const struct replan_item *item)
{
	size_t n = 0;

	for (size_t i = 0; i < item->n_woken; i++)
		n += item->woken[i].cause != WAKE_RECHECK;
	return n;
}

static void wake(struct look *look, int64_t next_at, int64_t now_us, struct arena *mem,
		 struct cid_change *out)
{
	const struct replan_item *item = look->item;

	if (out->keep && waits_covers(out->keep, next_at, now_us))
		next_at = 0;
	if (next_at > 0)
		next_at = waits_until(look->r->options.store, item->cid, next_at, now_us);
	if (next_at > 0 && (look->wake_at == 0 || next_at < look->wake_at)) {
		struct wake *row = arena_new_of(mem, struct wake);

		look->wake_at = next_at;
		*row = (struct wake){ .due_at = look->wake_at, .cause = WAKE_RECHECK };
		out->wake = row;
		out->n_wake = 1;
	}
	if (!look->woken_done && !out->keep) {
		struct wake *rows = arena_new_array(mem, struct wake, item->n_woken);
		size_t n = 0;

		look->woken_done = true;
		for (size_t i = 0; i < item->n_woken; i++)
			if (item->woken[i].due_at != look->wake_at) /* not the one just written */
				rows[n++] = item->woken[i];
		out->woken = rows;
		out->n_woken = n;
		out->hinted = count_covers(item) == item->n_hinted;
	}
}

/* A copy of `*n` rows with one more. */
static const struct wake *with_wake(const struct wake *rows, size_t *n, const struct wake *more,
				    struct arena *mem)
{
	struct wake *all = arena_new_array(mem, struct wake, *n + 1);

	for (size_t i = 0; i < *n; i++)
		all[i] = rows[i];
	all[(*n)++] = *more;
	return all;
}

/* On a cluster, a pass that stops halfway must leave a wake row that says so (rule R10).  Without one of a
 * request or a memo, it gets its own for the time of the change. */
static void cover_change(const struct look *look, const struct cid_view *view, int64_t now_us,
			 struct arena *mem, struct cid_change *out)
{
	const struct wake cover = { .due_at = now_us + 2 * WAKE_MARGIN_US, .cause = WAKE_PEER };

	if (store_is_atomic(look->r->options.store) || count_covers(look->item) > 0)
		return;
	if (view->deferral && view->deferral->standing.due_at != 0)
		return;
	out->wake = with_wake(out->wake, &out->n_wake, &cover, mem);
	out->woken = with_wake(out->woken, &out->n_woken, &cover, mem);
	out->hinted = true;
}

/* Reports, and passes for the remembered wake row itself, need no first read.  A restored store may
 * have copies without records, which the memo of a new request does not know. */
static bool recall(void *ctx, const struct wake *standing)
{
	const struct look *look = ctx;
	const struct replan_item *item = look->item;

	if (replanner_is_restored(look->r) || item->n_woken > 1)
		return false;
	if (item->n_woken == 0)
		return item->n_observed > 0 || item->deferred;
	return item->woken->due_at == standing->due_at && item->woken->cause == standing->cause;
}

/* The wake row that the pass may keep, or NULL.  One without a hint may stand for an incomplete change. */
static const struct wake *keepable_wake(const struct replan_item *item,
					const struct deferral *deferral, int64_t now_us)
{
	if (!deferral || !deferral->allowed)
		return NULL;
	if (deferral->standing.due_at != 0)
		return &deferral->standing;
	return item->n_woken == 1 && item->n_hinted == 1 && item->woken->cause == WAKE_REQUEST &&
			       store_can_keep(item->woken, now_us)
		       ? item->woken
		       : NULL;
}

static void defer(struct look *look, const struct cid_view *view, const struct picture *p,
		  const struct reconcile_plan *plan, int64_t now_us, struct arena *mem,
		  struct cid_change *out)
{
	const struct wake *standing = keepable_wake(look->item, view->deferral, now_us);
	struct deferring_view seen;
	struct deferring choice;

	look->spent.due_at = 0;
	look->owed |= view->deferral && view->deferral->owed;
	if (!standing)
		return;
	seen = (struct deferring_view){
		.remembered = standing == &view->deferral->standing,
		.due = look->item->deferred,
		.unusual = p->n_facts > 0 || p->pending > 0 || look->guarded > 0,
		.n_before = view->n_copies,
		.n_reported = p->n_reported,
		.plan = plan,
	};
	for (size_t i = 0; i < p->n_requests; i++)
		seen.wanted |= p->requests[i].wanted;
	seen.copies = copies_then(p, plan, mem, &seen.n_copies);
	choice = deferring_of(&seen);
	out->keep = choice.keep ? standing : NULL;
	out->defer_us = choice.defer_us;
	out->keep_until_forgotten =
		look->r->policy.reconcile.workers_poll && choice.keep && choice.defer_us == 0;
	out->keep_until_forgotten &= plan->next_at == 0;
	look->owed &= choice.defer_us == 0;
	if (choice.spent && look->item->n_woken == 0)
		look->spent = *standing;
}

static struct reconcile_plan plan_for(const struct replanner *r, const struct picture *p,
				      struct slice cid, int64_t now_us, uint64_t next,
				      const struct reconcile_policy *policy, struct arena *mem)
{
	const struct reconcile_view view = {
		.cid = cid,
		.now_us = now_us,
		.seed = store_bucket(r->options.store, cid),
		.requests = p->requests,
		.n_requests = p->n_requests,
		.copies = p->copies,
		.n_copies = p->n_copies,
		.peers = r->peers.at,
		.n_peers = r->peers.n,
		.next_gen = next,
		.usual_size = r->peers.usual_size,
		.pending_until = p->pending,
		.doubted = p->doubted,
		.pinned_late = p->pinned_late,
		.n_pinned_late = p->n_pinned_late,
		.restored = r->holds.restored_at > 0,
		.restored_at = holds_doubted_before(&r->holds, now_us),
	};
	struct reconcile_plan plan = shortlist_step(&view, r->n_zones, policy, mem);

	if (holds_reason(&r->holds, WORK_RETENTION, now_us))
		plan.n_forget = 0;
	return plan;
}

/* Drops what has said nothing for long.  Before that everybody has to know that it may have gone; a
 * little more than what goes now, so that not each CID has to say so.  What cannot be told of stays
 * until the next sweep. */
static void forget(struct replanner *r, const struct cid_view *view, const struct picture *p,
		   const struct reconcile_plan *plan, int64_t now_us, struct arena *mem,
		   struct cid_change *out)
{
	const int64_t forget_us = r->policy.reconcile.forget_us;
	uint64_t before = (uint64_t)(now_us - forget_us), top = 0;
	struct err err;

	bury(view, p->requests, p->n_requests, ends_are_told(p, plan), before, mem, out);
	for (size_t i = 0; i < out->n_bury; i++)
		if (out->bury[i].rev > top)
			top = out->bury[i].rev;
	if (out->n_bury == 0 || top < r->forgotten)
		return;
	top += (uint64_t)forget_us / FORGET_AHEAD + 1;
	if (forgotten_reach(r->options.store, top < before ? top : before, &r->forgotten, &err))
		return;
	log_err(LOG_WARN, &err, "cannot purge old ended requests");
	out->n_bury = 0;
}

/* Whether a pass that changes nothing can leave the derived rows unchecked. */
static bool rows_are_right(const struct look *look, const struct picture *p)
{
	const struct replan_item *item = look->item;

	if (item->swept || (item->n_woken > 0 && item->n_checked == item->n_woken))
		return true;
	if (item->n_woken == 0 || count_covers(item) > 0)
		return false;
	for (size_t i = 0; i < p->n_copies; i++)
		if (copy_has_failed(&p->copies[i]))
			return false;
	return look->r->policy.reconcile.workers_poll;
}

static void note_waiting(struct look *look, const struct picture *p,
			 const struct reconcile_plan *plan)
{
	bool waits = false;

	for (size_t i = 0; i < plan->n_desired; i++)
		waits |= plan->desired[i].desired;
	for (size_t i = 0; i < p->n_copies; i++)
		waits |= p->copies[i].desired && !copy_settled(&p->copies[i]);
	look->waiting = p->requests;
	look->n_waiting = waits ? p->n_requests : 0;
}

static bool decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		   struct cid_change *out, struct err *err)
{
	struct look *look = ctx;
	struct replanner *r = look->r;
	struct picture p = { 0 };
	struct reconcile_plan plan;
	struct copy *observed;
	uint64_t next;

	look->copies = (struct copies_change){ 0 };
	if (!look_at(r, view, look->item, now_us, mem, &p, err) || !note_everywhere(r, &p, err))
		return false;
	/* A worker may be ahead of the store: what is decided now lies above its report too. */
	next = view->next > p.seen ? view->next : version_next(p.seen, now_us, r->options.instance);
	if (!amend(r, &p, (struct amendments){ .cid = view->cid, .rev = next, .mem = mem }, now_us,
		   false, err))
		return false;
	plan = plan_for(r, &p, view->cid, now_us, next, &r->policy.reconcile, mem);
	if (!loss_check_plan(look->losses, &plan, mem, err))
		return false;
	look->unplaced = plan.missing;
	hold_back(look, &p, &plan, now_us, mem);
	if (r->options.throttles)
		throttles_hold(r->options.throttles, store_bucket(r->options.store, view->cid),
			       &plan, now_us, &look->admitted, mem);
	observed = arena_new_array(mem, struct copy, p.n_reported);
	for (size_t i = 0; i < p.n_reported; i++)
		observed[i] = *p.reported[i];
	*out = (struct cid_change){
		.facts = p.facts,
		.n_facts = p.n_facts,
		.desired = plan.desired,
		.n_desired = plan.n_desired,
		.observed = observed,
		.n_observed = p.n_reported,
		.forget = plan.forget,
		.n_forget = plan.n_forget,
		.repaired = rows_are_right(look, &p),
		.unowned = !(r->settled_shards >> store_shard(r->options.store, view->cid) & 1),
	};
	if (look->item->swept && p.n_facts == 0 && !holds_reason(&r->holds, WORK_RETENTION, now_us))
		forget(r, view, &p, &plan, now_us, mem, out);
	defer(look, view, &p, &plan, now_us, mem, out);
	wake(look, plan.next_at, now_us, mem, out);
	if (p.n_facts + plan.n_desired + p.n_reported + plan.n_forget > 0) {
		cover_change(look, view, now_us, mem, out);
		look->changed = true;
		look->expired |= p.expired;
		note_change(look, view, &p, &plan, now_us, mem);
	} else if (!look->changed) {
		look->outcome.result = copy_tally_of(view->copies, view->n_copies,
						     replanner_removed_peers(look->r));
	}
	address(look, &p, &plan, mem);
	note_waiting(look, &p, &plan);
	return true;
}

/* ---- the batch ---------------------------------------------------------------------- */

static bool tell_workers(struct replanner *r, const struct look *looks, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++)
		if (!bus_publish(r->options.bus, looks[i].assign, looks[i].n_assign, err) ||
		    (looks[i].n_reminders > 0 &&
		     !bus_publish(r->options.bus, looks[i].reminders, looks[i].n_reminders, err)))
			return false;
	return true;
}

static void log_guarded(struct replanner *r, bool restored)
{
	if (!replan_role_claim_log(r->options.role))
		return;
	if (restored)
		log_warn("the store is in restore mode, so no copy is unpinned until you "
			 "run "
			 "`pinfold resume`; `pinfold drift --held-back` lists those that wait");
	else
		log_warn("the mass-unpin guard holds copies back, so they stay pinned: unpinning "
			 "them would exceed both planner.guard_permille (%u) and planner.guard_min "
			 "(%u); list them with `pinfold drift --held-back`",
			 r->policy.guard.permille, r->policy.guard.least);
}

static void tell_events(struct replanner *r, const struct look *look)
{
	const struct replan_events *e = &r->options.events;
	const struct outcome *o = &look->outcome;

	if ((look->changed || look->owed) && e->changed)
		e->changed(e->ctx, look->item->cid);
	if (look->expired && e->expired)
		e->expired(e->ctx, look->item->cid);
	for (size_t i = 0; e->finished && i < o->n_finished; i++)
		e->finished(e->ctx, o->finished[i].source, o->finished[i].desired,
			    o->finished[i].after_us);
	for (size_t i = 0; e->settled && i < o->n_settled; i++)
		e->settled(e->ctx, o->settled[i].desired, o->settled[i].after_us);
	/* The shard may have moved during this pass.  Its new owner counts the CID. */
	if (!(shards_owned(&r->options.shards) >> store_shard(r->options.store, look->item->cid) &
	      1))
		return;
	if (e->copies)
		e->copies(e->ctx, look->item->cid, &o->change, &o->result);
	if (e->waiting && look->n_waiting > 0)
		e->waiting(e->ctx, look->item->cid, look->waiting, look->n_waiting);
	if (e->unplaced)
		e->unplaced(e->ctx, look->item->cid, look->unplaced);
	if (e->guarded)
		e->guarded(e->ctx, look->item->cid, look->guarded_peers, look->guarded);
	if (look->guarded > 0)
		log_guarded(r, look->restored);
}

static bool look_at_all(struct replanner *r, const struct replan_item *items, size_t n,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice *cids = arena_new_array(mem, struct slice, n);
	struct look *looks = arena_new_array(mem, struct look, n);
	void **ctxs = arena_new_array(mem, void *, n);
	const struct change_call call = { cids, ctxs, n, .decide = decide, .recall = recall };
	const struct node_view *view = r->view->value;
	struct loss_check losses = { .store = r->options.store,
				     .watch = r->options.watch,
				     .cached = &r->peers,
				     .mem = mem };
	CLEANUP(replan_trace_end)
	struct replan_trace *trace = replan_trace_start(r->options.tracer, items, n, mem);

	replan_role_see(r->options.role, &r->policy.guard, clock_mono_us(r->options.clock), n);
	r->settled_shards = shards_settled(&r->options.shards);
	for (size_t i = 0; i < n; i++) {
		looks[i] = (struct look){ .r = r, .item = &items[i], .losses = &losses };
		cids[i] = items[i].cid;
		ctxs[i] = &looks[i];
	}
	if (!store_change_with(r->options.store, &call, mem, err)) {
		replan_trace_fail(trace, err);
		for (size_t i = 0; i < n; i++)
			reservations_take_back(r->options.reservations, &looks[i].copies,
					       &r->peers);
		return false;
	}
	if (losses.outdated)
		replanner_forget_peers(r);
	for (size_t i = 0; i < n; i++) {
		replan_trace_outcome(trace, i, &looks[i].outcome);
		tell_events(r, &looks[i]);
		if (looks[i].spent.due_at != 0 && r->options.spent)
			spent_wakes_add(r->options.spent, &looks[i].spent, view->epoch);
	}
	/* A hint that cannot be sent is found in peer_open by the worker's next sync, and in
	 * the re-check that stands in the store. */
	if (!tell_workers(r, looks, n, err))
		log_err(LOG_WARN, err, "cannot publish assignments");
	return true;
}

static bool run_pass(struct replanner *r, const struct replan_item *items, size_t n,
		     struct err *err)
{
	/* What cannot be read of these is no CID's fault. */
	if (!refresh_peers(r, err))
		return err_wrap(err, "cannot read the nodes");
	if (look_at_all(r, items, n, err))
		return true;
	if (!row_at_fault(err))
		return false;
	/* One CID that cannot be read must not hold the others up. */
	for (size_t i = 0; i < n; i++) {
		if (look_at_all(r, &items[i], 1, err))
			continue;
		if (!row_at_fault(err))
			return false;
		log_err(LOG_ERROR, err, "skipping an unreadable CID");
		if (!waits_put_off(r->options.store, &items[i], clock_wall_us(r->options.clock),
				   err))
			return false;
	}
	return true;
}

bool replan(struct replanner *r, const struct replan_item *items, size_t n, struct err *err)
{
	struct running_pass pass;
	bool ok;

	if (n == 0)
		return true;
	node_views_begin_pass(r->options.views, &pass);
	ok = run_pass(r, items, n, err);
	node_views_end_pass(r->options.views, &pass);
	return ok;
}

static bool repair_readable(struct store *store, const struct slice *cids, size_t n, size_t *wrong,
			    struct err *err)
{
	if (store_repair(store, cids, n, false, wrong, err))
		return true;
	if (!row_at_fault(err))
		return false;
	if (n > 1)
		return repair_readable(store, cids, n / 2, wrong, err) &&
		       repair_readable(store, cids + n / 2, n - n / 2, wrong + n / 2, err);
	log_err(LOG_ERROR, err, "skipping an unreadable CID");
	return true;
}

bool replan_repair(struct store *store, const struct replan_item *items, size_t n, size_t *wrong,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice *cids = arena_new_array(mem, struct slice, n);

	for (size_t i = 0; i < n; i++)
		cids[i] = items[i].cid;
	memset(wrong, 0, n * sizeof(*wrong));
	return repair_readable(store, cids, n, wrong, err);
}

bool replan_is_idle(struct replanner *r, const struct cid_view *view, struct arena *mem, bool *idle,
		    struct err *err)
{
	const struct replan_item nothing = { .cid = view->cid };
	int64_t now_us = clock_wall_us(r->options.clock);
	struct cid_change change = { 0 };
	struct reconcile_plan plan;
	struct picture p = { 0 };

	if (!refresh_peers(r, err) || !look_at(r, view, &nothing, now_us, mem, &p, err) ||
	    !note_everywhere(r, &p, err))
		return false;
	plan = plan_for(r, &p, view->cid, now_us, version_next(p.seen, now_us, r->options.instance),
			&r->policy.reconcile, mem);
	bury(view, p.requests, p.n_requests, ends_are_told(&p, &plan),
	     (uint64_t)(now_us - r->policy.reconcile.forget_us), mem, &change);
	if (!amend(r, &p, (struct amendments){ .cid = view->cid, .rev = INT64_MAX, .mem = mem },
		   now_us, true, err))
		return false;
	*idle = p.n_facts + plan.n_desired + plan.n_publish + plan.n_forget + change.n_bury == 0 &&
		plan.next_at == 0;
	return true;
}

void replanner_saw_idle(struct replanner *r)
{
	replan_role_see(r->options.role, &r->policy.guard, clock_mono_us(r->options.clock), 1);
}

bool replan_count_moves(struct replanner *r, const struct cid_view *view, uint64_t *moves,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reconcile_policy policy = r->policy.reconcile;
	const struct replan_item nothing = { .cid = view->cid };
	int64_t now_us = clock_wall_us(r->options.clock);
	struct reconcile_plan plan;
	struct picture p = { 0 };

	if (!refresh_peers(r, err) || !look_at(r, view, &nothing, now_us, mem, &p, err))
		return false;
	policy.rebalance = true;
	plan = plan_for(r, &p, view->cid, now_us, version_next(p.seen, now_us, r->options.instance),
			&policy, mem);
	*moves = 0;
	for (size_t i = 0; i < plan.n_desired; i++)
		*moves += plan.desired[i].desired && plan.desired[i].reason == REASON_REBALANCED;
	return true;
}
