/*
 * change_cluster.c -- store_change() on a back end without transactions (rule R9).
 *
 *	read -> decide -> wake rows -> records and copies -> read again -> derived rows
 *
 * A memo (memos.h) can replace the first read, and a change of copies can defer the last two steps.
 * docs/development/consistency.md explains the protocol.  The statements of one step run concurrently.
 */
#include <assert.h>

#include "store/change.h"
#include "store/damage_index.h"
#include "store/shares.h"
#include "store/usage_writes.h"

/* The parts of a change that have a version, and the highest of those.  A creation has none:
 * without its revision nothing follows from it. */
static size_t change_parts(const struct cid_change *change, uint64_t *top)
{
	size_t n = 0;

	*top = 0;
	for (size_t i = 0; i < change->n_facts; i++) {
		n += change->facts[i].rev > 0;
		*top = change->facts[i].rev > *top ? change->facts[i].rev : *top;
	}
	for (size_t i = 0; i < change->n_desired; i++)
		*top = change->desired[i].gen > *top ? change->desired[i].gen : *top;
	for (size_t i = 0; i < change->n_observed; i++)
		*top = change->observed[i].stamp > *top ? change->observed[i].stamp : *top;
	return n + change->n_desired + change->n_observed;
}

/* A single part above all others gives the new view its version; otherwise the floor does.  The floor
 * precedes a deletion, which cannot be read, so that a later writer knows what to exceed.  It also
 * accompanies every record but a CID's first, for copies_suffice_to_verify(). */
static void truth_writes(struct changing *c, struct target *t, struct write_list *before,
			 struct write_list *out, struct write_list *last)
{
	bool deletes = t->change.n_forget + t->change.n_bury > 0;
	bool adds_record = t->change.n_facts > 0 && t->view.n_facts > 0;
	size_t n = change_parts(&t->change, &t->top);
	uint64_t seen = view_version(&t->view);

	view_truth_writes(&t->change, t->cid, t->bucket, t->version, out, last);
	t->raised_floor = !t->deferred && (n != 1 || deletes || adds_record || t->top <= seen);
	if (!t->raised_floor)
		return;
	t->top = store_version(c->store, t->bucket, t->top > seen ? t->top : seen, c->now_us);
	view_floor_write(t->cid, t->bucket, WRITE_PUT, t->top, deletes ? before : out);
}

/* Nothing is left of the CID but its floor, and that is old. */
static bool floor_outlived(const struct target *t, int64_t now_us)
{
	return t->view.floor > 0 && t->view.n_facts + t->view.n_copies == 0 &&
	       now_us > FLOOR_KEPT_US && t->view.floor < (uint64_t)(now_us - FLOOR_KEPT_US);
}

/* True if a recent change through this handle may have stopped halfway at this CID. */
static bool is_doubted(const struct changing *c, const struct target *t)
{
	int64_t until;

	pthread_mutex_lock(&c->store->mutex);
	until = c->store->doubted_until[t->bucket % VERSION_STRIPES];
	pthread_mutex_unlock(&c->store->mutex);
	return clock_mono_us(c->store->options.clock) < until;
}

/* True if derived rows may be missing, and it is not known which. */
static bool left_undone(const struct changing *c, const struct target *t)
{
	const struct cid_change *change = &t->change;

	for (size_t i = 0; i < change->n_woken; i++) {
		const struct wake *row = &change->woken[i];

		if (row->due_at > c->now_us)
			continue;
		if (row->cause != WAKE_RECHECK)
			return true;
	}
	return (t->owed && !t->memo) || is_doubted(c, t);
}

/* True if the round has rows to write for the target, apart from repairs. */
static bool has_writes(const struct target *t)
{
	return !change_empty(&t->change) || (t->memo && t->owed && !t->deferred);
}

/* Records and copies are read separately, so a view may lack an end that is below its highest version.
 * An event at that version would bill a deleted pin, so the records are read once more.  The end that
 * belongs to a floor may still be on its way, so the event stays below that floor. */
static bool restate_usage(struct changing *c, const struct target *t, struct write_list *out,
			  struct err *err)
{
	struct view_builder records = { .mem = c->mem };
	struct cid_view later = t->view;
	struct folded_view view;
	struct derive_now now;

	if (!left_undone(c, t))
		return true;
	if (!view_add_facts(c->store, t->cid, t->bucket, (struct slice){ 0 }, &records, err))
		return false;
	later.facts = records.facts;
	later.n_facts = records.n_facts;
	view = view_fold(&later, t->bucket, c->mem);
	view.version = view_version(&t->view);
	if (view.version > 0 && view.version == t->view.floor)
		view.version--;
	now = derive_at(c->store, &view, c->now_us, c->mem);
	usage_restate(&view, &now, out);
	return true;
}

/* Of those for which nothing was written derived rows that somebody left wrong are put right. */
static bool look_only(struct changing *c, struct target **open, size_t n, struct err *err)
{
	struct view_wanted *seen = arena_new_array(c->mem, struct view_wanted, n);
	struct mended *mended = arena_new_array(c->mem, struct mended, n);
	struct write_list out = { .mem = c->mem };
	size_t n_seen = 0;

	for (size_t i = 0; i < n; i++) {
		struct target *t = open[i];

		if (has_writes(t))
			continue;
		t->settled = true;
		if (t->memo) /* its rows were right when it was made */
			continue;
		if (floor_outlived(t, c->now_us))
			view_floor_write(t->cid, t->bucket, WRITE_DELETE, t->view.floor, &out);
		if (!t->change.repaired || t->owed)
			seen[n_seen++] = (struct view_wanted){ t->bucket, &t->view };
	}
	if (!views_mend_loose(c->store, seen, n_seen, c->now_us, c->mem, mended, err))
		return false;
	for (size_t i = 0; i < n_seen; i++) {
		struct target *t = CONTAINER_OF(seen[i].view, struct target, view);

		t->disturbed |= mended[i].wrong + mended[i].late > 0;
		if (mended[i].wrong + mended[i].late == 0 && !restate_usage(c, t, &out, err))
			return false;
	}
	return write_all(c->store, &out, err);
}

#define DOUBT_US US_PER_H

/* From now on what follows from these CIDs may be wrong. */
static void doubt(struct changing *c)
{
	int64_t until = clock_mono_us(c->store->options.clock) + DOUBT_US;

	pthread_mutex_lock(&c->store->mutex);
	for (size_t i = 0; i < c->n; i++)
		c->store->doubted_until[c->targets[i].bucket % VERSION_STRIPES] = until;
	pthread_mutex_unlock(&c->store->mutex);
}

/* New requests change no row of other requests. */
static bool only_creates(const struct changing *c, const struct target *t)
{
	const struct cid_change *change = &t->change;

	if (!c->call->first && !c->call->unplanned)
		return false;
	if (change->n_desired + change->n_observed + change->n_forget + change->n_bury)
		return false;
	for (size_t i = 0; i < change->n_facts; i++)
		if (touch_of(change, &change->facts[i]) != CREATED)
			return false;
	return true;
}

/* The first requests of a CID need no second read: nobody can have ended them, and the pass that their
 * wake row triggers checks their rows.  Without a planner, the first sweep of a later server does. */
static bool creates_cid(const struct changing *c, const struct target *t)
{
	return t->view.n_facts == 0 && only_creates(c, t) && !left_undone(c, t);
}

static bool is_other_end(const struct fact *end, const struct fact *other)
{
	if (end->kind != FACT_END || other->kind != FACT_END)
		return false;
	return other->rev != end->rev && ulid_cmp(&other->request_id, &end->request_id) == 0;
}

/* If both writers subtracted such a request, its owner could pass a quota until the recount. */
static bool is_ended_twice(const struct cid_change *change, const struct cid_view *seen)
{
	for (size_t i = 0; i < change->n_facts; i++)
		for (size_t k = 0; k < seen->n_facts; k++)
			if (is_other_end(&change->facts[i], &seen->facts[k]))
				return true;
	return false;
}

/* Somebody else has written meanwhile.  Derives from what is there until that stays the same; then
 * *t is settled if that is what was decided for. */
static bool catch_up(struct changing *c, struct target *t, const struct cid_view *seen,
		     struct err *err)
{
	/* Rows that others wrote of copies which this change has forgotten go as well. */
	struct cid_view was = store_join_views(&t->view, &t->after, c->mem), is = *seen, again;

	t->contested = true;
	for (int i = 0; i < LOOKS_MAX; i++) {
		struct write_list out = { .mem = c->mem };
		struct derived d;

		if (!raise_floors(c->store, &(struct view_wanted){ t->bucket, &is }, 1, c->now_us,
				  err))
			return false;
		t->top = is.floor;
		if (!view_read(c->store, t->cid, t->bucket, c->mem, &is, err))
			return false;
		d = derived_of(c, t, &was, &is);
		d.version = t->top;
		d.anew = true;
		d.may_be_listed = damage_may_be_listed(&t->view) || damage_may_be_listed(&is);
		d.keeps_shares = is_ended_twice(&t->change, &is);
		if (!claims_recent(c->store, c->mem, &c->claims, err) ||
		    !read_stored(c, &d, 1, err))
			return false;
		derived_writes(c, &d, &out);
		if (!write_usage_first(c->store, &out, err) ||
		    !view_read(c->store, t->cid, t->bucket, c->mem, &again, err))
			return false;
		if (view_same(&is, &again)) {
			t->settled = view_same(&again, &t->after);
			return true;
		}
		was = is;
		is = again;
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "this CID is changing too quickly to get a stable read; retry");
}

/* Adds the owners of a view's requests that the list lacks.  Returns true if there were any. */
static bool add_owners(const struct cid_view *view, struct slice_list *owners, size_t *cap,
		       struct arena *mem)
{
	const size_t before = owners->n;

	for (size_t i = 0; i < view->n_facts; i++) {
		const struct slice owner = view->facts[i].owner;

		if (i > 0 && slice_eq(owner, view->facts[i - 1].owner))
			continue;
		if (slice_list_has((struct slice_list){ .at = owners->at, .n = before }, owner))
			continue;
		owners->at = arena_grow(mem, owners->at, owners->n, cap, sizeof(*owners->at));
		owners->at[owners->n++] = owner;
	}
	return owners->n > before;
}

/* A recount may have missed slow writes.  The store is overloaded, so this causes few passes. */
static void contest_one_of_each_owner(const struct derived *all, const bool *adds, size_t n,
				      struct arena *mem)
{
	struct slice_list owners = { 0 };
	size_t cap = 0;

	for (size_t i = 0; i < n; i++)
		if (adds[i] && add_owners(all[i].is.view, &owners, &cap, mem))
			all[i].target->contested = true;
}

/* Writes the derived rows of the targets, after `truth`. */
static bool derive(struct changing *c, struct target **targets, size_t n,
		   const struct write_list *truth, struct err *err)
{
	struct derived *all = arena_new_array(c->mem, struct derived, n);
	bool *adds = arena_new_array(c->mem, bool, n);
	struct write_list out = { .mem = c->mem };

	if (n == 0)
		return write_all(c->store, truth, err);
	for (size_t i = 0; i < n; i++) {
		struct target *t = targets[i];

		all[i] = derived_of(c, t, t->memo ? &t->memo->derived : &t->view, &t->after);
		all[i].version = t->top;
		all[i].anew = left_undone(c, t);
		all[i].creates = !all[i].anew && only_creates(c, t);
		t->settled = true;
	}
	if (!claims_recent(c->store, c->mem, &c->claims, err) || !read_stored(c, all, n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const size_t first = out.n;

		derived_writes(c, &all[i], &out);
		adds[i] = has_total_writes(&out, first);
	}
	if (!write_all(c->store, truth, err) || !write_usage_first(c->store, &out, err))
		return false;
	if (clock_mono_us(c->store->options.clock) - c->writing_since > TOTALS_WRITE_US)
		contest_one_of_each_owner(all, adds, n, c->mem);
	return true;
}

/* A floor that a memo lacks means a repair, which may have written rows that the memo does not know.  If only
 * the copies were read, it may also mean a new record.  A floor of this change hides that one, so such a
 * repair leaves a wake row as well. */
static bool is_alone(const struct target *t, const struct cid_view *seen, enum view_part part)
{
	const bool needs_same_floor = !t->raised_floor && (t->memo || part == VIEW_COPIES);

	if (needs_same_floor && seen->floor != t->view.floor)
		return false;
	return view_same(seen, &t->after) && view_topped_by(seen, t->top);
}

static enum view_part part_to_verify(const struct changing *c, const struct target *t)
{
	return copies_suffice_to_verify(c, t) ? VIEW_COPIES : VIEW_WHOLE;
}

/* Reads the targets again, and keeps in the list those that nobody else has changed. */
static bool verify(struct changing *c, struct target **targets, size_t *n, struct err *err)
{
	struct cid_view *seen = arena_new_array(c->mem, struct cid_view, *n);
	struct view_wanted *wanted = arena_new_array(c->mem, struct view_wanted, *n);
	const struct write_list nothing = { .mem = c->mem };
	size_t n_wanted = 0, n_kept = 0;

	for (size_t i = 0; i < *n; i++) {
		const struct target *t = targets[i];

		seen[i] = t->after;
		if (!creates_cid(c, t))
			wanted[n_wanted++] =
				(struct view_wanted){ t->bucket, &seen[i], part_to_verify(c, t) };
	}
	if (!views_read(c->store, wanted, n_wanted, &nothing, c->mem, err))
		return false;
	for (size_t i = 0; i < *n; i++) {
		struct target *t = targets[i];

		if (creates_cid(c, t) || is_alone(t, &seen[i], part_to_verify(c, t))) {
			targets[n_kept++] = t;
			continue;
		}
		t->disturbed = true;
		t->settled = false;
		/* Where only deferred rows were due, the next round repairs those that are missing. */
		if (!change_empty(&t->change) && !catch_up(c, t, &seen[i], err))
			return false;
	}
	*n = n_kept;
	return true;
}

/* The read comes before the derived rows.  Either it sees a concurrent DELETE, or the DELETE sees this
 * change and removes the pin's row above it before it answers. */
static bool write_changes(struct changing *c, struct target **changed, size_t n,
			  const struct write_list *truth, const struct write_list *ends,
			  struct err *err)
{
	const struct write_list nothing = { .mem = c->mem };
	bool all_new = true;
	size_t n_now = 0;

	for (size_t i = 0; i < n; i++) {
		all_new &= creates_cid(c, changed[i]);
		changed[i]->settled = changed[i]->deferred;
		if (!changed[i]->deferred)
			changed[n_now++] = changed[i];
	}
	n = n_now;
	if (all_new)
		return derive(c, changed, n, truth, err);
	return write_all(c->store, truth, err) && write_all(c->store, ends, err) &&
	       verify(c, changed, &n, err) && derive(c, changed, n, &nothing, err);
}

/* A CID without records has no copies either, unless it is a stray.  Its planner finds those. */
static bool read_copies_of_known(struct changing *c, struct view_wanted *wanted, size_t n,
				 struct err *err)
{
	const struct write_list nothing = { .mem = c->mem };
	size_t n_known = 0;

	for (size_t i = 0; i < n; i++)
		if (wanted[i].part == VIEW_FACTS && wanted[i].view->n_facts > 0)
			wanted[n_known++] = (struct view_wanted){ wanted[i].bucket, wanted[i].view,
								  VIEW_COPIES };
	return views_read(c->store, wanted, n_known, &nothing, c->mem, err);
}

static bool read_targets(struct changing *c, struct target **open, size_t n, bool first,
			 struct err *err)
{
	struct view_wanted *wanted = arena_new_array(c->mem, struct view_wanted, n);
	struct write_list wakes = { .mem = c->mem };
	size_t n_wanted = 0;

	for (size_t i = 0; i < n; i++) {
		struct target *t = open[i];
		bool doubted = is_doubted(c, t);

		t->view = (struct cid_view){ .cid = t->cid };
		t->memo = NULL;
		t->row = NULL;
		if (!first || !memo_recall(c, t, doubted))
			wanted[n_wanted++] = (struct view_wanted){
				t->bucket, &t->view,
				first && c->call->creates && !doubted ? VIEW_FACTS : VIEW_WHOLE
			};
		if (first && c->call->first)
			wake_writes(t->cid, c->call->first, 1, WRITE_PUT, &wakes);
		if (first && t->announcement)
			event_write(t->announcement, &wakes);
	}
	return views_read(c->store, wanted, n_wanted, &wakes, c->mem, err) &&
	       read_copies_of_known(c, wanted, n_wanted, err);
}

static bool decide(struct changing *c, struct target *t, bool first, struct err *err)
{
	const struct cid_change *change = &t->change;

	t->view.deferral = first ? memo_deferral(c, t, is_doubted(c, t)) : NULL;
	if (!change_decide(c, t, err))
		return false;
	assert(!change->event);
	assert(!change->keep || (t->view.deferral && t->view.deferral->allowed));
	assert(change->defer_us == 0 ||
	       (change->keep && change->n_facts + change->n_forget + change->n_bury == 0));
	t->deferred = change->defer_us > 0 && (!change_empty(change) || t->owed);
	assert(!change->keep_until_forgotten || (change->keep && change->defer_us == 0));
	t->raised_floor = false;
	t->contested |= change->unowned && change->n_desired + change->n_observed > 0;
	for (size_t i = 0; i < change->n_woken && !change->hinted; i++)
		t->recounts |= change->woken[i].cause != WAKE_RECHECK;
	memo_note_cover(c, t);
	return true;
}

/* Decides for those that are not settled, and sees to what follows. */
static bool change_round(struct changing *c, struct target **open, size_t n, bool first,
			 struct err *err)
{
	struct write_list wakes = { .mem = c->mem }, floors = wakes, truth = wakes, ends = wakes;
	struct target **changed = arena_new_array(c->mem, struct target *, n);
	size_t n_changed = 0;

	if (!read_targets(c, open, n, first, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		struct target *t = open[i];

		if (!decide(c, t, first, err))
			return false;
		wake_writes(t->cid, t->change.wake, t->change.n_wake, WRITE_PUT, &wakes);
		wake_writes(t->cid, t->change.woken, t->change.n_woken, WRITE_DELETE, &c->woken);
		if (!has_writes(t))
			continue;
		truth_writes(c, t, &floors, &truth, &ends);
		changed[n_changed++] = t;
	}
	if (!write_all(c->store, &wakes, err))
		return false;
	c->written |= n_changed > 0;
	c->writing_since = clock_mono_us(c->store->options.clock);
	return write_all(c->store, &floors, err) &&
	       (n_changed == 0 || write_changes(c, changed, n_changed, &truth, &ends, err)) &&
	       look_only(c, open, n, err);
}

/* A call may stall until the wake row that covers it has been handled. */
static bool wake_once_more(struct changing *c, struct err *err)
{
	struct write_list wakes = { .mem = c->mem };
	int64_t now = clock_wall_us(c->store->options.clock);

	for (size_t i = 0; i < c->n; i++) {
		struct target *t = &c->targets[i];
		struct wake again = t->cover;

		if (t->contested && !t->recounts)
			doubt_totals(c->store, t->cid, &wakes);
		if (again.due_at == 0 || store_can_keep(&again, now))
			continue;
		again.due_at = now;
		wake_writes(t->cid, &again, 1, WRITE_PUT, &wakes);
		t->disturbed = true;
	}
	return write_all(c->store, &wakes, err);
}

static bool mark_owners(struct changing *c, struct err *err)
{
	struct slice_list owners = { 0 };
	size_t cap = 0;

	for (size_t i = 0; i < c->n; i++)
		if (c->targets[i].recounts)
			(void)add_owners(&c->targets[i].after, &owners, &cap, c->mem);
	return recount_mark(c->store, owners.at, owners.n, err);
}

static bool run_rounds(struct changing *c, struct err *err)
{
	struct target **open = arena_new_array(c->mem, struct target *, c->n);

	c->woken.mem = c->mem;
	for (int round = 0;; round++) {
		size_t n = 0;

		for (size_t i = 0; i < c->n; i++)
			if (!c->targets[i].settled)
				open[n++] = &c->targets[i];
		if (n == 0)
			break;
		if (round == LOOKS_MAX)
			return err_set(err, ERR_UNAVAILABLE,
				       "too many concurrent changes to this CID; retry");
		if (!change_round(c, open, n, round == 0, err))
			return false;
	}
	return wake_once_more(c, err) && mark_owners(c, err) && write_all(c->store, &c->woken, err);
}

bool change_cluster(struct changing *c, struct err *err)
{
	bool ok = run_rounds(c, err);

	if (!ok && c->written)
		doubt(c);
	return ok;
}
