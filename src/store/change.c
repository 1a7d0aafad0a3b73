/*
 * change.c -- what becomes true of CIDs, with every row that follows from it.
 *
 * Where the back end can hold all others off, all is decided from one read or a memo, and written in
 * one batch; no row is deferred.  change_cluster.c has the protocol of the other back ends.
 */
#include "store/change.h"

#include "model/lost_found.h"
#include "store/shares.h"
#include "store/usage_writes.h"

bool change_decide(struct changing *c, struct target *t, struct err *err)
{
	t->version = store_version(c->store, t->bucket, view_version(&t->view), c->now_us);
	t->view.next = t->version;
	memset(&t->change, 0, sizeof(t->change));
	if (!c->call->decide(t->ctx, &t->view, c->now_us, c->mem, &t->change, err))
		return false;
	t->carried_over |= t->change.carried_over;
	t->after = view_apply(&t->view, &t->change, c->mem);
	return true;
}

void wake_writes(struct slice cid, const struct wake *wakes, size_t n, enum write_kind kind,
		 struct write_list *out)
{
	for (size_t i = 0; i < n; i++) {
		struct wake *row = arena_new_of(out->mem, struct wake);

		*row = wakes[i];
		row->cid = cid;
		row->minute = minute_of(row->due_at);
		write_list_add(
			out, (struct store_write){ .table = TABLE_WAKE, .kind = kind, .row = row });
	}
}

void doubt_totals(struct store *store, struct slice cid, struct write_list *out)
{
	const struct wake now = { .due_at = clock_wall_us(store->options.clock),
				  .cause = WAKE_PEER };

	wake_writes(cid, &now, 1, WRITE_PUT, out);
}

struct derive_now derive_at(struct store *store, const struct folded_view *view, int64_t now_us,
			    struct arena *mem)
{
	struct derive_now now = { .now_us = now_us, .expiring_us = store->options.expiring_us };

	for (size_t i = 0; i < view->n_requests; i++)
		if (view->requests[i].revision->zones.n > 0 ||
		    view->requests[i].revision->peer_tags.n > 0) {
			now.zones = store_zones_of(store, view->view->copies, view->view->n_copies,
						   mem);
			break;
		}
	return now;
}

/* ---- derived rows ------------------------------------------------------------------------- */

enum touch touch_of(const struct cid_change *change, const struct fact *create)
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
	if (!request_has_row(r))
		return false;
	return c->n_desired + c->n_observed + c->n_forget > 0 || t->owed ||
	       (change_empty(c) && !c->repaired) ||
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

struct derived derived_of(struct changing *c, struct target *t, const struct cid_view *was,
			  const struct cid_view *is)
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
bool read_stored(struct changing *c, const struct derived *all, size_t n, struct err *err)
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
			if (!d->anew && d->target->row) {
				d->stored[k].row = d->target->row;
				continue;
			}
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

void store_record_ends(struct store *store, store_end_fn *fn)
{
	store->record_end = fn;
}

void end_record_write(const struct store *store, const struct cid_view *view,
		      const struct request *r, const struct owner_pin *was, struct write_list *out)
{
	struct owner_pin row;
	const struct ended_pin ended = { .row = &row, .end = r->end, .view = view };
	struct event_row event;

	if (!store->record_end || !r->end || !was)
		return;
	if (slice_eq_str(r->end->reason, END_CALL_REFUSED))
		return;
	row = *was;
	if (row_is_kept(was)) {
		if (r->life != REQUEST_ENDED) /* its replacement is recorded already */
			return;
		row.expires_at = r->revision->expires_at; /* a kept row has none */
	}
	event = store->record_end(&ended, out->mem);
	event_write(&event, out);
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

/* The request as it was before the change; NULL if it is new. */
static const struct request *request_before(const struct derived *d, size_t k)
{
	const struct fact *create = d->is.requests[k].create;

	for (size_t i = 0; i < d->was.n_requests; i++) {
		const struct request *r = &d->was.requests[(k + i) % d->was.n_requests];

		if (ulid_cmp(&r->create->request_id, &create->request_id) == 0 &&
		    slice_eq(r->create->owner, create->owner))
			return r;
	}
	return NULL;
}

/* The row that follows from the view before the change, in *buffer; NULL: none. */
static const struct owner_pin *row_before(const struct derived *d, size_t k,
					  struct owner_pin *buffer)
{
	const struct request *before = request_before(d, k);

	if (!before || !request_has_row(before))
		return NULL;
	*buffer = derive_owner_pin(&d->was, before, &d->now, d->stored[k].row);
	return buffer;
}

/* True if the stored row does not follow from the view before the change.  Then the row of an earlier
 * writer may still be on its way, and must be overwritten even if this change has nothing new.  That
 * writer's difference to the totals may overlap with this one's. */
static bool row_is_behind(const struct derived *d, size_t k)
{
	struct owner_pin buffer;
	const struct owner_pin *stored = d->stored[k].row, *expected = row_before(d, k, &buffer);

	d->target->contested |= !shares_equal(stored, expected);
	if (!stored || !expected)
		return stored != expected;
	return !row_eq(TABLE_OWNER_PINS, stored, expected);
}

static void request_writes(struct changing *c, const struct derived *d, size_t k,
			   struct derivation *how)
{
	const struct request *r = &d->is.requests[k];
	const struct owner_pin *key = d->stored[k].key, *was = d->stored[k].row;
	struct arena *mem = how->out->mem;
	bool live = request_has_row(r);
	struct slice_list was_tags = { NULL, 0 };
	struct owner_pin is;

	how->anew = (how->cluster && row_is_behind(d, k)) || d->anew;
	if (how->anew)
		was_tags = tags_of_facts(d->is.view, r->create, mem);
	else if (was)
		was_tags = row_index_tags(was, mem);
	if (live)
		is = derive_owner_pin(&d->is, r, &d->now, was);
	d->target->row = NULL;
	if (live && d->is.n_requests == 1 && c->store->remembers)
		d->target->row = memcpy(arena_new_of(mem, struct owner_pin), &is, sizeof(is));
	if (!d->target->carried_over && !request_is_entry(r))
		note_status(c, was && !row_is_kept(was) ? was : NULL,
			    r->life == REQUEST_LIVE ? &is : NULL);
	end_record_write(c->store, d->is.view, r, was, how->out);
	if (live || (was && !how->anew))
		derive_pin_writes(how, was, was_tags, live ? &is : NULL);
	else if (how->cluster) /* what made it may be on its way yet */
		derive_gone_writes(how, was, key, tags_of_facts(d->is.view, r->create, mem));
	usage_writes(how, d->is.view, key, was, live ? &is : NULL,
		     usage_time(c->store, d->now.now_us));
}

void derived_writes(struct changing *c, const struct derived *d, struct write_list *out)
{
	struct derivation how = { .out = out,
				  .version = d->version,
				  .writer = (uint16_t)c->store->options.instance,
				  .cluster = !store_serial(c->store),
				  .keeps_shares = d->keeps_shares,
				  .may_be_listed = d->may_be_listed,
				  .claims = c->claims };

	for (size_t k = 0; k < d->is.n_requests; k++)
		if (d->stored[k].table != TABLE_COUNT)
			request_writes(c, d, k, &how);
	how.anew = d->anew;
	derive_copy_writes(&how, &d->was, &d->is);
}

/* ---- where all others are held off --------------------------------------------------------- */

bool store_is_atomic(const struct store *store)
{
	return store_serial(store);
}

void event_write(const struct event_row *event, struct write_list *out)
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

		if (!memo_recall(c, t, false) &&
		    !view_read(c->store, t->cid, t->bucket, c->mem, &t->view, err))
			return false;
		t->view.deferral = memo_deferral(c, t, false);
		if (!change_decide(c, t, err))
			return false;
		memo_note_cover(c, t);
		wake_writes(t->cid, t->change.wake, t->change.n_wake, WRITE_PUT, &out);
		if (c->call->first && !change_empty(&t->change))
			wake_writes(t->cid, c->call->first, 1, WRITE_PUT, &out);
		view_truth_writes(&t->change, t->cid, t->bucket, t->version, &out, &out);
		d = derived_of(c, t, &t->view, &t->after);
		if (!read_stored(c, &d, 1, err))
			return false;
		derived_writes(c, &d, &out);
		wake_writes(t->cid, t->change.woken, t->change.n_woken, WRITE_DELETE, &out);
		if (t->change.event)
			event_write(t->change.event, &out);
		if (t->announcement)
			event_write(t->announcement, &out);
	}
	if (c->n > 1)
		write_list_sum_totals(&out);
	return write_all(c->store, &out, err);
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
	ok = store_serial(store) ? change_serial(c, err) : change_cluster(c, err);
	for (size_t i = 0; ok && i < c->n; i++)
		memo_keep(c, &c->targets[i]);
	for (size_t i = 0; ok && i < c->n_statuses; i++) /* under the locks, so in order */
		store->status_changed(store->status_ctx, &c->statuses[i].pin,
				      c->statuses[i].removed);
	store_let_go(store, buckets, c->n);
	return ok;
}

bool store_change_with(struct store *store, const struct change_call *call, struct arena *mem,
		       struct err *err)
{
	const size_t n = call->n;
	struct target *targets = arena_new_array(mem, struct target, n);
	/* Who is woken sees to those that were made before one failed. */
	size_t most = !store_serial(store) && (call->first || call->unplanned) ? TOGETHER_MAX : n;
	bool ok = true, written = false;

	for (size_t i = 0; i < n; i++)
		targets[i] =
			(struct target){ .cid = call->cids[i],
					 .bucket = store_bucket(store, call->cids[i]),
					 .ctx = call->ctxs[i],
					 .announcement = call->events ? &call->events[i] : NULL };
	for (size_t i = 0; i < n && ok; i += most) {
		struct changing c = { .store = store,
				      .targets = targets + i,
				      .n = n - i < most ? n - i : most,
				      .call = call,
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
	const struct change_call call = {
		.cids = cids, .ctxs = ctxs, .n = n, .first = first, .decide = decide_fn
	};

	return store_change_with(store, &call, mem, err);
}

bool store_change(struct store *store, const struct slice *cids, void *const *ctxs, size_t n,
		  store_decide *decide_fn, struct arena *mem, struct err *err)
{
	return store_change_waking(store, cids, ctxs, n, NULL, decide_fn, mem, err);
}
