#include "planning/outcome.h"

#include "base/attr.h"

static void copy_counts_add(struct copy_counts *counts, const struct copy *copies, size_t n,
			    struct removed_peers removed, int times)
{
	for (size_t i = 0; i < n; i++) {
		bool settled = copy_settled(&copies[i]);
		bool desired = copies[i].desired;

		counts->desired += times * desired;
		counts->actual += times * (desired && settled);
		counts->missing += times * (desired && !settled);
		if (!desired && !settled)
			counts->surplus += times * !(removed.has &&
						     removed.has(removed.ctx, copies[i].peer_no));
	}
}

void copy_counts_combine(struct copy_counts *counts, const struct copy_counts *more, int times)
{
	counts->desired += times * more->desired;
	counts->actual += times * more->actual;
	counts->missing += times * more->missing;
	counts->surplus += times * more->surplus;
}

bool copy_counts_are_zero(const struct copy_counts *counts)
{
	return (counts->desired | counts->actual | counts->missing | counts->surplus) == 0;
}

struct copy_tally copy_tally_of(const struct copy *copies, size_t n, struct removed_peers removed)
{
	struct copy_tally tally = { 0 };

	copy_counts_add(&tally.counts, copies, n, removed, 1);
	for (size_t i = 0; i < n; i++) {
		tally.sum += (unsigned __int128)copies[i].gen + copies[i].stamp;
		if (copies[i].gen > tally.version)
			tally.version = copies[i].gen;
		if (copies[i].stamp > tally.version)
			tally.version = copies[i].stamp;
	}
	return tally;
}

static const struct copy *find(const struct copy *copies, size_t n, uint32_t peer_no)
{
	for (size_t i = 0; i < n; i++)
		if (copies[i].peer_no == peer_no)
			return &copies[i];
	return NULL;
}

static void finish(const struct outcome_view *v, struct outcome *o, enum outcome_source source,
		   bool desired, int64_t since_us)
{
	o->finished[o->n_finished++] = (struct finished){ .source = source,
							  .desired = desired,
							  .since_us = since_us,
							  .after_us = v->now_us - since_us };
}

/* The reconciler's own: what no request waits for, or had before. */
static bool is_reconcilers(const struct copy *c)
{
	static const bool own[] = {
		[REASON_NONE] = false,      [REASON_REQUESTED] = false,  [REASON_REPLACED] = true,
		[REASON_REBALANCED] = true, [REASON_EVERYWHERE] = false, [REASON_ENDED] = false,
		[REASON_SURPLUS] = true,    [REASON_DRAINED] = true,     [REASON_CHANGED] = false,
		[REASON_LOST] = true,
	};

	return c->reason < ARRAY_LEN(own) && own[c->reason];
}

static void note_copies(const struct outcome_view *v, struct outcome *o)
{
	for (size_t i = 0; i < v->n_reported; i++) {
		uint32_t peer_no = v->reported[i]->peer_no;
		const struct copy *now = find(v->after, v->n_after, peer_no);
		const struct copy *before = find(v->before, v->n_before, peer_no);

		if (!copy_settled(now) || now->gen == 0 || (before && copy_settled(before)))
			continue;
		o->settled[o->n_settled++] =
			(struct settled){ now->desired, v->now_us - now->assigned_at };
		if (is_reconcilers(now))
			finish(v, o, SOURCE_RECONCILER, now->desired, now->assigned_at);
	}
}

/*
 * Nothing records that a request has been pinned before, so the functions below infer it from the
 * copies.  When the rows allow both readings, they report a first pin.
 */

static int64_t made_at(const struct request *r)
{
	return request_made_at(r->create->created_at, r->revision->rev);
}

/* True if the size of `c` may have been measured for a request that has ended or is direct. */
static bool size_may_be_inherited(const struct outcome_view *v, const struct request *r,
				  const struct copy *c)
{
	for (size_t i = 0; i < v->n_requests; i++) {
		const struct request *other = v->requests[i].request;

		if (made_at(other) < made_at(r) &&
		    (other->create->mode < r->create->mode ||
		     (other->life != REQUEST_LIVE && (int64_t)other->last_rev <= c->assigned_at)))
			return true;
	}
	return false;
}

/* True if `c` has been pinned at some time since `r` was made.  A copy gets its size when it is
 * pinned, and keeps it through a repair. */
static bool was_held(const struct outcome_view *v, const struct request *r, const struct copy *c)
{
	int64_t missing_at = c->failing_since ? c->failing_since : c->observed_at;

	if (c->mode < r->create->mode || (!c->desired && c->assigned_at < made_at(r)))
		return false;
	if (c->desired ? request_use(r, c).counts : copy_status(c).was_complete)
		return true;
	return c->size > 0 && missing_at >= made_at(r) && !size_may_be_inherited(v, r, c);
}

/* True if `c` was already pinned at `at_us`. */
static bool pinned_by(const struct copy *c, int64_t at_us)
{
	return c->desired && copy_settled(c) && c->observed_at <= at_us;
}

/* True if `last`, the copy that completed `r`, only restored a status that `r` had before. */
static bool is_repair(const struct outcome_view *v, const struct request *r,
		      const struct copy *last)
{
	bool everywhere = r->revision->rf_min == REPLICAS_EVERYWHERE;
	bool unfinished = false; /* another copy was assigned for `r` and never pinned */
	int32_t n_held = 0;

	for (size_t i = 0; i < v->n_before; i++) {
		const struct copy *c = &v->before[i];
		bool held = was_held(v, r, c), is_last = c->peer_no == last->peer_no;
		bool node_joined =
			c->reason == REASON_EVERYWHERE && pinned_by(c, last->assigned_at);

		if (everywhere && (is_last ? held : node_joined))
			return true;
		n_held += held;
		unfinished |= !held && !is_last && (c->desired || c->assigned_at >= made_at(r));
	}
	if (!everywhere && n_held >= r->revision->rf_min)
		return true;
	return is_reconcilers(last) && last->assigned_at >= made_at(r) && !unfinished;
}

/* When the owner began to wait for `last`: at the revision that asked for more copies than were
 * pinned, or else at the creation.  A revision after the assignment did not cause it. */
static int64_t waiting_since(const struct outcome_view *v, const struct request *r,
			     const struct copy *last)
{
	int64_t revised_at = (int64_t)r->revision->rev;
	int64_t since = revised_at < last->assigned_at ? revised_at : last->assigned_at;

	for (size_t i = 0; i < v->n_before && since > made_at(r); i++)
		if (pinned_by(&v->before[i], since))
			return since;
	return made_at(r);
}

/* The most recently assigned of the copies that the reports confirmed; NULL if there is none. */
static const struct copy *last_pinned(const struct outcome_view *v)
{
	const struct copy *last = NULL;

	for (size_t i = 0; i < v->n_reported; i++) {
		const struct copy *c = find(v->after, v->n_after, v->reported[i]->peer_no);

		if (c->desired && copy_settled(c) && (!last || c->assigned_at > last->assigned_at))
			last = c;
	}
	return last;
}

static void note_pinned(const struct outcome_view *v, struct outcome *o)
{
	const struct copy *last = last_pinned(v);

	for (size_t i = 0; last && i < v->n_requests; i++) {
		const struct request *r = v->requests[i].request;

		if (r->life == REQUEST_LIVE &&
		    request_status(r, v->after, v->n_after, v->zones, v->now_us, 0) ==
			    STATUS_PINNED &&
		    request_status(r, v->before, v->n_before, v->zones, v->now_us, 0) !=
			    STATUS_PINNED &&
		    !is_repair(v, r, last))
			finish(v, o, SOURCE_API, true, waiting_since(v, r, last));
	}
}

static bool all_gone(const struct copy *copies, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (copies[i].desired || !copy_settled(&copies[i]))
			return false;
	return true;
}

/* The last copy has gone that the newest end let go. */
static void note_gone(const struct outcome_view *v, struct outcome *o)
{
	const struct fact *end = NULL;

	if (all_gone(v->before, v->n_before) || !all_gone(v->after, v->n_after))
		return;
	for (size_t i = 0; i < v->n_requests; i++) {
		const struct fact *other = v->requests[i].request->end;

		if (v->requests[i].wanted)
			return;
		if (other && (!end || other->rev > end->rev))
			end = other;
	}
	if (end) /* its revision is the time that it was made at */
		finish(v, o, end->cause == END_BY_TTL ? SOURCE_RECONCILER : SOURCE_API, false,
		       (int64_t)end->rev);
}

struct outcome outcome_of(const struct outcome_view *v, struct arena *mem)
{
	struct outcome o = { .result = copy_tally_of(v->then, v->n_then, v->removed) };

	o.change = o.result.counts;
	copy_counts_add(&o.change, v->before, v->n_before, v->removed, -1);
	if (v->n_reported == 0)
		return o;
	o.settled = arena_new_array(mem, struct settled, v->n_reported);
	o.finished = arena_new_array(mem, struct finished, v->n_reported + v->n_requests + 1);
	note_copies(v, &o);
	note_pinned(v, &o);
	note_gone(v, &o);
	return o;
}

void outcome_add(struct outcome *to, struct outcome more, struct arena *mem)
{
	struct finished *finished =
		arena_new_array(mem, struct finished, to->n_finished + more.n_finished);
	struct settled *settled =
		arena_new_array(mem, struct settled, to->n_settled + more.n_settled);

	for (size_t i = 0; i < to->n_finished; i++)
		finished[i] = to->finished[i];
	for (size_t i = 0; i < more.n_finished; i++)
		finished[to->n_finished++] = more.finished[i];
	for (size_t i = 0; i < to->n_settled; i++)
		settled[i] = to->settled[i];
	for (size_t i = 0; i < more.n_settled; i++)
		settled[to->n_settled++] = more.settled[i];
	to->finished = finished;
	to->settled = settled;
	copy_counts_combine(&to->change, &more.change, 1);
	to->result = more.result;
}
