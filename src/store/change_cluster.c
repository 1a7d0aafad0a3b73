/*
 * change_cluster.c -- store_change() on a back end without transactions (rule R9).
 *
 *	read -> decide -> wake rows -> records and copies -> read again -> derived rows
 *
 * docs/consistency.md explains the protocol.  The statements of one step run concurrently.
 */
#include <assert.h>

#include "store/change.h"
#include "store/upgrade_state.h"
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

/* One part above all others dates the new view itself.  Else the floor does.  It goes before a
 * deletion, which cannot be read: who comes after us, should we not come to the end, has to know
 * what his rows must be above. */
static void truth_writes(struct changing *c, struct target *t, struct write_list *before,
			 struct write_list *out, struct write_list *last)
{
	bool deletes = t->change.n_forget + t->change.n_bury > 0;
	size_t n = change_parts(&t->change, &t->top);
	uint64_t seen = view_version(&t->view);

	view_truth_writes(&t->change, t->cid, t->bucket, t->version, out, last);
	if (n == 1 && !deletes && t->top > seen)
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

/* Who has changed the CID before may not have come to his end: one of ours has failed, or a wake
 * row was still there when it was due. */
static bool left_undone(const struct changing *c, const struct target *t)
{
	const struct cid_change *change = &t->change;
	int64_t until;

	for (size_t i = 0; i < change->n_woken; i++)
		if (change->woken[i].due_at <= c->now_us)
			return true;
	pthread_mutex_lock(&c->store->mutex);
	until = c->store->doubted_until[t->bucket % VERSION_STRIPES];
	pthread_mutex_unlock(&c->store->mutex);
	return clock_mono_us(c->store->options.clock) < until;
}

/* Records and copies are read separately, so a view may lack an end that is below its highest version.
 * An event at that version would bill a deleted pin, so the records are read once more. */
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

		if (!change_empty(&t->change))
			continue;
		t->settled = true;
		if (floor_outlived(t, c->now_us))
			view_floor_write(t->cid, t->bucket, WRITE_DELETE, t->view.floor, &out);
		if (!t->change.repaired)
			seen[n_seen++] = (struct view_wanted){ t->bucket, &t->view };
	}
	if (!views_mend_loose(c->store, seen, n_seen, c->now_us, c->mem, mended, err))
		return false;
	for (size_t i = 0; i < n_seen; i++)
		if (mended[i].wrong + mended[i].late == 0 &&
		    !restate_usage(c, CONTAINER_OF(seen[i].view, struct target, view), &out, err))
			return false;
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

	if (!c->first || change->n_desired + change->n_observed + change->n_forget + change->n_bury)
		return false;
	for (size_t i = 0; i < change->n_facts; i++)
		if (touch_of(change, &change->facts[i]) != CREATED)
			return false;
	return true;
}

/* The first requests of a CID need no second read: nobody can have ended them, and the pass that their
 * wake row triggers checks their rows. */
static bool creates_cid(const struct changing *c, const struct target *t)
{
	return t->view.n_facts == 0 && only_creates(c, t) && !left_undone(c, t);
}

/* Somebody else has written meanwhile.  Derives from what is there until that stays the same; then
 * *t is settled if that is what was decided for. */
static bool catch_up(struct changing *c, struct target *t, const struct cid_view *seen,
		     struct err *err)
{
	/* Rows that others wrote of copies which this change has forgotten go as well. */
	struct cid_view was = store_join_views(&t->view, &t->after, c->mem), is = *seen, again;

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
		if (!read_stored(c, &d, 1, err))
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

/* The first `n_first` of them before the others. */
static bool write_in_turn(struct store *store, const struct write_list *list, size_t n_first,
			  struct err *err)
{
	const struct store_ops *ops = store->ops;

	if (n_first == 0)
		return write_all(store, list, err);
	if (ops->write_in_turn)
		return ops->write_in_turn(store->backend, list->at, n_first, list->n, err);
	return ops->write(store->backend, list->at, n_first, err) &&
	       (n_first == list->n ||
		ops->write(store->backend, list->at + n_first, list->n - n_first, err));
}

/* A list that begins with `n_truth` writes of primary rows, which precede all others. */
static bool write_derived(struct store *store, const struct write_list *list, size_t n_truth,
			  struct err *err)
{
	struct write_list truth = *list, rest = *list;

	if (!has_usage_writes(list))
		return write_in_turn(store, list, n_truth, err);
	truth.n = n_truth;
	rest.at += n_truth;
	rest.n -= n_truth;
	return write_all(store, &truth, err) && write_usage_first(store, &rest, err);
}

/* Writes the derived rows of the targets, after `truth`. */
static bool derive(struct changing *c, struct target **targets, size_t n,
		   const struct write_list *truth, struct err *err)
{
	struct derived *all = arena_new_array(c->mem, struct derived, n);
	struct write_list out = *truth;

	for (size_t i = 0; i < n; i++) {
		struct target *t = targets[i];

		all[i] = derived_of(c, t, &t->view, &t->after);
		all[i].version = t->top;
		all[i].anew = left_undone(c, t);
		all[i].creates = !all[i].anew && only_creates(c, t);
		t->settled = true;
	}
	if (!read_stored(c, all, n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		derived_writes(c, &all[i], &out);
	return write_derived(c->store, &out, truth->n, err);
}

/* Reads the targets again, and keeps in the list those that nobody else has changed. */
static bool verify(struct changing *c, struct target **targets, size_t *n, struct err *err)
{
	struct cid_view *seen = arena_new_array(c->mem, struct cid_view, *n);
	struct view_wanted *wanted = arena_new_array(c->mem, struct view_wanted, *n);
	const struct write_list nothing = { .mem = c->mem };
	size_t n_wanted = 0, n_kept = 0;

	for (size_t i = 0; i < *n; i++) {
		seen[i].cid = targets[i]->cid;
		if (!creates_cid(c, targets[i]))
			wanted[n_wanted++] = (struct view_wanted){ targets[i]->bucket, &seen[i] };
	}
	if (!views_read(c->store, wanted, n_wanted, &nothing, c->mem, err))
		return false;
	for (size_t i = 0; i < *n; i++) {
		struct target *t = targets[i];
		bool alone = view_same(&seen[i], &t->after) && view_topped_by(&seen[i], t->top);

		if (alone || creates_cid(c, t))
			targets[n_kept++] = t;
		else if (!catch_up(c, t, &seen[i], err))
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

	for (size_t i = 0; i < n; i++)
		all_new &= creates_cid(c, changed[i]);
	if (all_new)
		return derive(c, changed, n, truth, err);
	if (!write_all(c->store, truth, err) || !write_all(c->store, ends, err) ||
	    !verify(c, changed, &n, err) || !derive(c, changed, n, &nothing, err))
		return false;
	/* A server of the previous release relies on other writers reading last. */
	return store_upgrade_finished(c->store) || verify(c, changed, &n, err);
}

static bool read_targets(struct changing *c, struct target **open, size_t n, bool first,
			 struct err *err)
{
	struct view_wanted *wanted = arena_new_array(c->mem, struct view_wanted, n);
	struct write_list wakes = { .mem = c->mem };

	for (size_t i = 0; i < n; i++) {
		open[i]->view = (struct cid_view){ .cid = open[i]->cid };
		wanted[i] = (struct view_wanted){ open[i]->bucket, &open[i]->view };
		if (first && c->first)
			wake_writes(open[i], c->first, 1, WRITE_PUT, &wakes);
		if (first && open[i]->announcement)
			event_write(open[i]->announcement, &wakes);
	}
	return views_read(c->store, wanted, n, &wakes, c->mem, err);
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

		if (!change_decide(c, t, err))
			return false;
		assert(!t->change.event);
		wake_writes(t, t->change.wake, t->change.n_wake, WRITE_PUT, &wakes);
		wake_writes(t, t->change.woken, t->change.n_woken, WRITE_DELETE, &c->woken);
		if (change_empty(&t->change))
			continue;
		truth_writes(c, t, &floors, &truth, &ends);
		changed[n_changed++] = t;
	}
	if (!write_all(c->store, &wakes, err))
		return false;
	c->written |= n_changed > 0;
	return write_all(c->store, &floors, err) &&
	       (n_changed == 0 || write_changes(c, changed, n_changed, &truth, &ends, err)) &&
	       look_only(c, open, n, err);
}

#define HELD_UP_US (30 * US_PER_S) /* before the first wake row is due */

/* A call may be held up for so long that who was woken looked before there was anything. */
static bool wake_once_more(struct changing *c, struct err *err)
{
	struct write_list wakes = { .mem = c->mem };
	int64_t now = clock_wall_us(c->store->options.clock);
	struct wake again;

	if (!c->first || now < c->first->due_at - HELD_UP_US)
		return true;
	again = *c->first;
	again.due_at = now;
	for (size_t i = 0; i < c->n; i++)
		wake_writes(&c->targets[i], &again, 1, WRITE_PUT, &wakes);
	return write_all(c->store, &wakes, err);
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
	return wake_once_more(c, err) && write_all(c->store, &c->woken, err);
}

bool change_cluster(struct changing *c, struct err *err)
{
	bool ok = run_rounds(c, err);

	if (!ok && c->written)
		doubt(c);
	return ok;
}
