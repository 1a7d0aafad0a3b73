/*
 * change.c -- what becomes true of CIDs, with every row that follows from it.
 *
 * Where the back end can hold all others off, all is decided from one read and written in one
 * batch.  In a cluster (design rule R9) each change has a version of its own, above all that
 * it has seen, and what follows from it is written at that version:
 *
 *	read -> decide -> wake rows -> the truth -> derived rows -> look
 *
 * Who looks and finds nothing above his version, and what he derived from, is done: whoever comes
 * later sees what is his.  Else some rows may lack his part, or his rows that of another.  So he
 * makes a higher version (the floor) until he is done, and if others have changed what he decided
 * from he decides again.  What happens at once in one of these steps happens side by side.
 */
#include <assert.h>
#include <stdlib.h>

#include "store/handle.h"
#include "store/usage_writes.h"

struct target { /* one CID of a change */
	struct slice cid;
	uint32_t bucket;
	void *ctx;
	const struct event_row *announcement; /* or NULL */
	struct cid_view view;                 /* as read */
	struct cid_change change;
	struct cid_view after; /* what it becomes */
	uint64_t version;      /* given to the decision */
	uint64_t top;          /* in a cluster: of this change alone, and above all it has seen */
	bool settled;          /* in a cluster: nothing is left to decide */
	bool carried_over;     /* as any of its decisions said */
};

struct status_change {
	struct owner_pin pin;
	bool removed;
};

struct changing {
	struct store *store;
	struct target *targets;
	size_t n;
	const struct wake *first; /* NULL, or what each of them wakes */
	store_decide *decide;
	struct arena *mem;
	int64_t now_us;
	struct status_change *statuses; /* reported when all is written */
	size_t n_statuses, cap_statuses;
	/* In a cluster: */
	bool written;            /* some of the truth may be there already */
	struct write_list woken; /* what goes when all is done */
};

static bool change_empty(const struct cid_change *c)
{
	return c->n_facts + c->n_desired + c->n_observed + c->n_forget + c->n_bury == 0;
}

static bool decide(struct changing *c, struct target *t, struct err *err)
{
	t->version = store_version(c->store, t->bucket, view_version(&t->view), c->now_us);
	t->view.next = t->version;
	memset(&t->change, 0, sizeof(t->change));
	if (!c->decide(t->ctx, &t->view, c->now_us, c->mem, &t->change, err))
		return false;
	t->carried_over |= t->change.carried_over;
	t->after = view_apply(&t->view, &t->change, c->mem);
	return true;
}

static void wake_writes(const struct target *t, const struct wake *wakes, size_t n,
			enum write_kind kind, struct write_list *out)
{
	for (size_t i = 0; i < n; i++) {
		struct wake *row = arena_new_of(out->mem, struct wake);

		*row = wakes[i];
		row->cid = t->cid;
		row->minute = minute_of(row->due_at);
		write_list_add(
			out, (struct store_write){ .table = TABLE_WAKE, .kind = kind, .row = row });
	}
}

static bool write_all(struct store *store, const struct write_list *list, struct err *err)
{
	return list->n == 0 || store->ops->write(store->backend, list->at, list->n, err);
}

struct derive_now derive_at(struct store *store, const struct folded_view *view, int64_t now_us,
			    struct arena *mem)
{
	struct derive_now now = { .now_us = now_us, .expiring_us = store->options.expiring_us };

	for (size_t i = 0; i < view->n_requests; i++)
		if (view->requests[i].revision->zones.n > 0 ||
		    view->requests[i].revision->peer_tags.n > 0) {
			now.zones = store_zones(store, mem);
			break;
		}
	return now;
}

/* ---- derived rows ------------------------------------------------------------------------- */

enum touch { UNTOUCHED, TOUCHED, CREATED };

struct derived { /* what follows from a view of a CID */
	const struct target *target;
	struct folded_view was, is;
	struct derive_now now;
	uint64_t version;
	bool anew;                 /* as of a derivation */
	bool creates;              /* the change makes requests, and only their rows are written */
	struct row_wanted *stored; /* of each request; table TABLE_COUNT: it stays as it is */
	enum touch *touch;
};

static enum touch touch_of(const struct cid_change *change, const struct fact *create)
{
	enum touch touch = UNTOUCHED;

	for (size_t i = 0; i < change->n_facts; i++) {
		const struct fact *f = &change->facts[i];

		if (ulid_cmp(&f->request_id, &create->request_id) != 0 ||
		    !slice_eq(f->owner, create->owner))
			continue;
		if (f->kind == FACT_CREATE)
			return CREATED;
		touch = TOUCHED;
	}
	return touch;
}

/* Whether the rows of a request can differ from those that are stored. */
static bool stale(const struct target *t, const struct request *r, enum touch touch,
		  const struct derive_now *now)
{
	const struct cid_change *c = &t->change;
	int64_t expires_at = r->revision->expires_at;

	if (touch != UNTOUCHED)
		return true;
	if (r->life != REQUEST_LIVE)
		return false;
	return c->n_desired + c->n_observed + c->n_forget > 0 || change_empty(c) ||
	       (expires_at != 0 && now->now_us >= expires_at - now->expiring_us);
}

static struct owner_pin *pin_key(const struct target *t, const struct request *r, struct arena *mem)
{
	struct owner_pin *key = arena_new_of(mem, struct owner_pin);

	*key = (struct owner_pin){ .owner = r->create->owner,
				   .period = period_of(&r->create->request_id),
				   .request_id = r->create->request_id,
				   .cid = t->cid };
	return key;
}

static struct derived derived(struct changing *c, const struct target *t,
			      const struct cid_view *was, const struct cid_view *is)
{
	struct derived d = { .target = t,
			     .was = view_fold(was, t->bucket, c->mem),
			     .is = view_fold(is, t->bucket, c->mem) };

	d.now = derive_at(c->store, &d.is, c->now_us, c->mem);
	d.version = d.is.version;
	d.stored = arena_new_array(c->mem, struct row_wanted, d.is.n_requests);
	d.touch = arena_new_array(c->mem, enum touch, d.is.n_requests);
	return d;
}

/* What is stored of the requests whose rows may have to change. */
static bool read_stored(struct changing *c, const struct derived *all, size_t n, struct err *err)
{
	struct row_wanted *wanted, **from;
	size_t most = 0, m = 0;

	for (size_t i = 0; i < n; i++)
		most += all[i].is.n_requests;
	wanted = arena_new_array(c->mem, struct row_wanted, most);
	from = arena_new_array(c->mem, struct row_wanted *, most);
	for (size_t i = 0; i < n; i++) {
		const struct derived *d = &all[i];

		for (size_t k = 0; k < d->is.n_requests; k++) {
			const struct request *r = &d->is.requests[k];

			d->touch[k] = touch_of(&d->target->change, r->create);
			d->stored[k].table = TABLE_COUNT;
			if (d->creates ? d->touch[k] != CREATED
				       : !d->anew && !stale(d->target, r, d->touch[k], &d->now))
				continue;
			d->stored[k] = (struct row_wanted){ TABLE_OWNER_PINS,
							    pin_key(d->target, r, c->mem) };
			/* An id is never used again, so of a new one nothing is stored. */
			if (!d->anew && d->touch[k] == CREATED)
				continue;
			from[m] = &d->stored[k];
			wanted[m++] = d->stored[k];
		}
	}
	if (!store_rows_wanted(c->store, wanted, m, c->mem, err))
		return false;
	for (size_t i = 0; i < m; i++)
		from[i]->row = wanted[i].row;
	return true;
}

/* All tags that any of its facts may have put a request under. */
static struct slice_list tags_of_facts(const struct cid_view *view, const struct fact *create,
				       struct arena *mem)
{
	struct slice_list all = { NULL, 0 };
	size_t cap = 0;

	for (size_t i = 0; i < view->n_facts; i++) {
		const struct fact *f = &view->facts[i];
		struct slice_list tags, more;

		if (f->kind != FACT_REVISION || !slice_eq(f->owner, create->owner) ||
		    ulid_cmp(&f->request_id, &create->request_id) != 0)
			continue;
		tags = fact_index_tags(f, mem);
		if (all.n + tags.n > cap) {
			cap = 2 * (all.n + tags.n);
			more = (struct slice_list){ arena_new_array(mem, struct slice, cap),
						    all.n };
			if (all.n > 0)
				memcpy(more.at, all.at, all.n * sizeof(*all.at));
			all = more;
		}
		memcpy(all.at + all.n, tags.at, tags.n * sizeof(*tags.at));
		all.n += tags.n;
	}
	return all;
}

void store_watch_status(struct store *store, store_status_fn *fn, void *ctx)
{
	store->status_changed = fn;
	store->status_ctx = ctx;
}

void store_trust_time(struct store *store, int64_t trusted_us, int64_t earliest_us)
{
	pthread_mutex_lock(&store->mutex);
	if (store->trusted_us != trusted_us)
		store->trusted_mono_us = clock_mono_us(store->options.clock);
	store->trusted_us = trusted_us;
	store->earliest_us = earliest_us;
	pthread_mutex_unlock(&store->mutex);
}

static int64_t usage_time(struct store *store, int64_t now_us)
{
	pthread_mutex_lock(&store->mutex);
	if (store->earliest_us > 0 && now_us < store->earliest_us)
		now_us = store->trusted_us + clock_mono_us(store->options.clock) -
			 store->trusted_mono_us;
	pthread_mutex_unlock(&store->mutex);
	return now_us;
}

static void note_status(struct changing *c, const struct owner_pin *was, const struct owner_pin *is)
{
	if (!c->store->status_changed || (was && is ? was->status == is->status : was == is))
		return;
	c->statuses = arena_grow(c->mem, c->statuses, c->n_statuses, &c->cap_statuses,
				 sizeof(*c->statuses));
	c->statuses[c->n_statuses++] = (struct status_change){ is ? *is : *was, !is };
}

static void request_writes(struct changing *c, const struct derived *d, size_t k,
			   const struct derivation *how)
{
	const struct request *r = &d->is.requests[k];
	const struct owner_pin *key = d->stored[k].key, *was = d->stored[k].row;
	struct arena *mem = how->out->mem;
	bool live = r->life == REQUEST_LIVE;
	struct slice_list was_tags = { NULL, 0 };
	struct owner_pin is;

	if (d->anew)
		was_tags = tags_of_facts(d->is.view, r->create, mem);
	else if (was)
		was_tags = row_index_tags(was, mem);
	if (live)
		is = derive_owner_pin(&d->is, r, &d->now, was);
	if (!d->target->carried_over)
		note_status(c, was, live ? &is : NULL);
	if (live || (was && !d->anew))
		derive_pin_writes(how, was, was_tags, live ? &is : NULL);
	else if (how->cluster) /* what made it may be on its way yet */
		derive_gone_writes(how, was, key, tags_of_facts(d->is.view, r->create, mem));
	usage_writes(how, d->is.view, key, was, live ? &is : NULL,
		     usage_time(c->store, d->now.now_us));
}

static void derived_writes(struct changing *c, const struct derived *d, struct write_list *out)
{
	const struct derivation how = { .out = out,
					.version = d->version,
					.writer = (uint16_t)c->store->options.instance,
					.cluster = !store_serial(c->store),
					.anew = d->anew };

	for (size_t k = 0; k < d->is.n_requests; k++)
		if (d->stored[k].table != TABLE_COUNT)
			request_writes(c, d, k, &how);
	if (!d->creates)
		derive_copy_writes(&how, &d->was, &d->is);
}

/* ---- where all others are held off --------------------------------------------------------- */

bool store_is_atomic(const struct store *store)
{
	return store_serial(store);
}

static void event_write(const struct event_row *event, struct write_list *out)
{
	struct event_row *row = arena_new_of(out->mem, struct event_row);

	*row = *event;
	row->hour = hour_of(row->at);
	write_list_add(out, (struct store_write){
				    .table = TABLE_EVENT_LOG, .kind = WRITE_PUT, .row = row });
}

static bool change_serial(struct changing *c, struct err *err)
{
	struct write_list out = { .mem = c->mem };

	for (size_t i = 0; i < c->n; i++) {
		struct target *t = &c->targets[i];
		struct derived d;

		if (!view_read(c->store, t->cid, t->bucket, c->mem, &t->view, err) ||
		    !decide(c, t, err))
			return false;
		wake_writes(t, t->change.wake, t->change.n_wake, WRITE_PUT, &out);
		if (c->first && !change_empty(&t->change))
			wake_writes(t, c->first, 1, WRITE_PUT, &out);
		view_truth_writes(&t->change, t->cid, t->bucket, t->version, &out, &out);
		d = derived(c, t, &t->view, &t->after);
		if (!read_stored(c, &d, 1, err))
			return false;
		derived_writes(c, &d, &out);
		wake_writes(t, t->change.woken, t->change.n_woken, WRITE_DELETE, &out);
		if (t->change.event)
			event_write(t->change.event, &out);
		if (t->announcement)
			event_write(t->announcement, &out);
	}
	if (c->n > 1)
		write_list_sum_totals(&out);
	return write_all(c->store, &out, err);
}

/* ---- in a cluster -------------------------------------------------------------------------- */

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

static void restate_usage(struct changing *c, const struct target *t, struct write_list *out)
{
	struct folded_view view;
	struct derive_now now;

	if (!left_undone(c, t))
		return;
	view = view_fold(&t->view, t->bucket, c->mem);
	now = derive_at(c->store, &view, c->now_us, c->mem);
	usage_restate(&view, &now, out);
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
		if (mended[i].wrong + mended[i].late == 0)
			restate_usage(c, CONTAINER_OF(seen[i].view, struct target, view), &out);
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

/* New requests change little of what others have written, and who is woken sees to that. */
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
		d = derived(c, t, &was, &is);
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

/* Writes the truth, its `ends` last, then what follows from it, and looks whether it does. */
static bool write_changes(struct changing *c, struct target **changed, size_t n,
			  const struct write_list *truth, const struct write_list *ends,
			  struct err *err)
{
	struct derived *all = arena_new_array(c->mem, struct derived, n);
	struct cid_view *seen = arena_new_array(c->mem, struct cid_view, n);
	struct view_wanted *wanted = arena_new_array(c->mem, struct view_wanted, n);
	struct write_list out = *truth, nothing = { .mem = c->mem };
	bool all_create = true;
	size_t n_looked = 0;

	for (size_t i = 0; i < n; i++) {
		all[i] = derived(c, changed[i], &changed[i]->view, &changed[i]->after);
		all[i].version = changed[i]->top;
		all[i].anew = left_undone(c, changed[i]);
		all[i].creates = !all[i].anew && only_creates(c, changed[i]);
		all_create &= all[i].creates;
	}
	if (!all_create) { /* what follows from new requests alone is known before they are there */
		if (!write_all(c->store, truth, err) || !write_all(c->store, ends, err))
			return false;
		out = nothing;
	}
	if (!read_stored(c, all, n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		derived_writes(c, &all[i], &out);
	if (!write_derived(c->store, &out, all_create ? truth->n : 0, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		changed[i]->settled = all[i].creates;
		if (changed[i]->settled)
			continue;
		seen[n_looked].cid = changed[i]->cid;
		wanted[n_looked] = (struct view_wanted){ changed[i]->bucket, &seen[n_looked] };
		changed[n_looked++] = changed[i];
	}
	if (!views_read(c->store, wanted, n_looked, &nothing, c->mem, err))
		return false;
	for (size_t i = 0; i < n_looked; i++) {
		struct target *t = changed[i];

		t->settled = view_same(&seen[i], &t->after) && view_topped_by(&seen[i], t->top);
		if (!t->settled && !catch_up(c, t, &seen[i], err))
			return false;
	}
	return true;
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

		if (!decide(c, t, err))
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

static bool change_shared(struct changing *c, struct err *err)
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

/* ---- both ----------------------------------------------------------------------------------- */

static bool change(struct changing *c, struct err *err)
{
	struct store *store = c->store;
	uint32_t *buckets = arena_new_array(c->mem, uint32_t, c->n);
	bool ok;

	for (size_t i = 0; i < c->n; i++)
		buckets[i] = c->targets[i].bucket;
	store_hold(store, buckets, c->n);
	c->now_us = clock_wall_us(store->options.clock);
	ok = store_serial(store) ? change_serial(c, err) : change_shared(c, err);
	if (!ok && c->written)
		doubt(c);
	for (size_t i = 0; ok && i < c->n_statuses; i++) /* under the locks, so in order */
		store->status_changed(store->status_ctx, &c->statuses[i].pin,
				      c->statuses[i].removed);
	store_let_go(store, buckets, c->n);
	return ok;
}

bool store_change_announced(struct store *store, const struct slice *cids, void *const *ctxs,
			    size_t n, const struct wake *first, const struct event_row *events,
			    store_decide *decide_fn, struct arena *mem, struct err *err)
{
	struct target *targets = arena_new_array(mem, struct target, n);
	/* Who is woken sees to those that were made before one failed. */
	size_t most = store_serial(store) || !first ? n : TOGETHER_MAX;
	bool ok = true, written = false;

	for (size_t i = 0; i < n; i++)
		targets[i] = (struct target){ .cid = cids[i],
					      .bucket = store_bucket(store, cids[i]),
					      .ctx = ctxs[i],
					      .announcement = events ? &events[i] : NULL };
	for (size_t i = 0; i < n && ok; i += most) {
		struct changing c = { .store = store,
				      .targets = targets + i,
				      .n = n - i < most ? n - i : most,
				      .first = first,
				      .decide = decide_fn,
				      .mem = mem };

		ok = change(&c, err);
		written |= c.written;
	}
	/* Nothing takes back what the writes before the one that failed have done. */
	if (!ok && written && err->code != ERR_CORRUPT && err->code != ERR_INTERNAL)
		err->code = ERR_TIMEOUT;
	return ok;
}

bool store_change_waking(struct store *store, const struct slice *cids, void *const *ctxs, size_t n,
			 const struct wake *first, store_decide *decide_fn, struct arena *mem,
			 struct err *err)
{
	return store_change_announced(store, cids, ctxs, n, first, NULL, decide_fn, mem, err);
}

bool store_change(struct store *store, const struct slice *cids, void *const *ctxs, size_t n,
		  store_decide *decide_fn, struct arena *mem, struct err *err)
{
	return store_change_waking(store, cids, ctxs, n, NULL, decide_fn, mem, err);
}
