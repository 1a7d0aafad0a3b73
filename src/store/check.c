/*
 * check.c -- truth and derived rows of CIDs compared, and put right.
 *
 * A CID's rows can be named from its facts and copies, so each is looked up: those that
 * should be there, and those that other revisions and states would give.  In a cluster that is done
 * for many CIDs at once: their rows are asked for side by side, in as many steps as those of one.
 */
#include "store/change.h"
#include "store/damage_index.h"
#include "store/shares.h"
#include "store/usage_writes.h"

/* ---- the rows of one CID ---------------------------------------------------------------- */

/* A row that there should be; or should not, then it names the key. */
struct expected {
	enum table table;
	const void *row;
	bool there;
	bool late; /* what differs now was right when it was written */
	uint64_t version;
	bool contested; /* a memo may count on its absence, and would then never delete it */
};

struct mending { /* of one CID */
	struct store *store;
	const struct folded_view *view;
	struct derive_now now;
	struct derivation derivation;
	struct mended *mended;
	struct row_wanted *pins; /* of each request */
	struct expected *rows;   /* but for owner_pins, which others follow from */
	size_t n_rows, cap_rows;
	struct arena *mem;
};

static void found_wrong(struct mending *m, enum table table, bool late)
{
	if (late)
		m->mended->late++;
	else if (m->mended->wrong++ == 0)
		m->mended->first = table;
}

static const void *kept(struct mending *m, enum table table, const void *row)
{
	size_t size = table_schema(table)->row_size;

	return memcpy(arena_alloc(m->mem, size), row, size);
}

static void expect(struct mending *m, struct expected e)
{
	e.row = kept(m, e.table, e.row);
	if (e.version == 0)
		e.version = m->derivation.version;
	m->rows = arena_grow(m->mem, m->rows, m->n_rows, &m->cap_rows, sizeof(*m->rows));
	m->rows[m->n_rows++] = e;
}

static void compare(struct mending *m, const struct expected *e, const void *stored)
{
	m->mended->rows[e->table] += e->there;
	if (e->there ? stored && row_eq(e->table, stored, e->row) : !stored)
		return;
	found_wrong(m, e->table, e->late);
	m->mended->contested |= e->contested && !stored;
	write_list_add(m->derivation.out,
		       (struct store_write){ .table = e->table,
					     .kind = e->there ? WRITE_PUT : WRITE_DELETE,
					     .version = e->version,
					     .row = e->row });
}

/* Each tag that any revision or the stored row names, once.  Of these time alone changes those of
 * a status. */
static void expect_tags(struct mending *m, const struct owner_pin *any, struct slice_list could,
			struct slice_list is, bool late)
{
	for (size_t i = 0; i < could.n; i++) {
		struct tag_pin row = derive_tag(any, could.at[i]);

		if (!slice_list_has((struct slice_list){ could.at, i }, could.at[i]))
			expect(m, (struct expected){ TABLE_TAGS_INDEX, &row,
						     slice_list_has(is, could.at[i]),
						     late && is_status_tag(could.at[i]) });
	}
}

static struct slice_list joined(struct slice_list a, struct slice_list b, struct arena *mem)
{
	struct slice_list all = { arena_new_array(mem, struct slice, a.n + b.n), a.n + b.n };

	if (a.n > 0)
		memcpy(all.at, a.at, a.n * sizeof(*a.at));
	if (b.n > 0)
		memcpy(all.at + a.n, b.at, b.n * sizeof(*b.at));
	return all;
}

/* Of a revision that is not the newest. */
static void expect_old_tags(struct mending *m, const struct fact *f, const struct owner_pin *any,
			    struct slice_list is_tags)
{
	struct slice_list old = fact_index_tags(f, m->mem), gone = { NULL, 0 };

	gone.at = arena_new_array(m->mem, struct slice, old.n);
	for (size_t k = 0; k + 2 < old.n; k++) /* the last two are statuses */
		if (!slice_list_has(is_tags, old.at[k]))
			gone.at[gone.n++] = old.at[k];
	expect_tags(m, any, gone, (struct slice_list){ NULL, 0 }, false);
}

static void expect_revisions(struct mending *m, const struct request *r,
			     const struct owner_pin *any, struct slice_list is_tags)
{
	const struct cid_view *view = m->view->view;

	for (size_t i = 0; i < view->n_facts; i++) {
		const struct fact *f = &view->facts[i];
		struct owner_pin row = *any;
		struct ttl_row ttl;
		bool current = r->life == REQUEST_LIVE && f->rev == r->revision->rev;

		if (f->kind != FACT_REVISION || !slice_eq(f->owner, r->create->owner) ||
		    ulid_cmp(&f->request_id, &r->create->request_id) != 0)
			continue;
		/* Of the newest the tags are looked at by the caller. */
		if (f->rev != r->revision->rev)
			expect_old_tags(m, f, any, is_tags);
		if (current) /* with the changes that it did not see */
			f = r->revision;
		if (f->expires_at == 0 || (!current && m->derivation.cluster))
			continue;
		row.expires_at = f->expires_at;
		row.rev = f->rev;
		ttl = derive_ttl(&row);
		/* Written at the version of its revision, as derive_pin_writes() does. */
		expect(m, (struct expected){ TABLE_PIN_TTL_QUEUE, &ttl, current, false, f->rev });
	}
}

/* Time alone changes a status, and whoever writes it may be down: was the stored row right when it
 * was written? */
static bool is_late(const struct mending *m, const struct request *r, const struct owner_pin *was)
{
	struct derive_now then = derive_at(m->store, m->view, was->changed_at, m->mem);
	struct owner_pin row = derive_owner_pin(m->view, r, &then, was);

	return row_eq(TABLE_OWNER_PINS, was, &row);
}

static struct owner_pin key_of(const struct request *r, struct slice cid)
{
	return (struct owner_pin){ .owner = r->create->owner,
				   .period = period_of(&r->create->request_id),
				   .request_id = r->create->request_id,
				   .cid = cid };
}

/* A cluster defers the rows of a CID while its newest assignments are open, for less than this. */
#define DEFERRED_US (2 * WAKE_MARGIN_US)

static bool may_be_deferred(const struct mending *m)
{
	const struct cid_view *view = m->view->view;

	for (size_t i = 0; m->derivation.cluster && i < view->n_copies; i++) {
		const struct copy *copy = &view->copies[i];

		if (copy->gen > 0 && !copy_settled(copy) &&
		    copy->assigned_at > m->now.now_us - DEFERRED_US)
			return true;
	}
	return false;
}

/* The writer of such an end may be about to subtract the pin itself. */
static bool is_being_ended(const struct mending *m, const struct request *r)
{
	if (!r->end || store_serial(m->store))
		return false;
	return (int64_t)r->end->rev > m->now.now_us - TOTALS_WRITE_US;
}

static void mend_request(struct mending *m, const struct request *r, const struct owner_pin *was)
{
	bool live = request_has_row(r), same, by_time, late;
	struct owner_pin is = key_of(r, m->view->view->cid);
	struct slice_list is_tags = { NULL, 0 }, could;

	if (live) {
		is = derive_owner_pin(m->view, r, &m->now, was);
		is_tags = row_index_tags(&is, m->mem);
	}
	same = live ? was && row_eq(TABLE_OWNER_PINS, was, &is) : !was;
	late = live && was && !same;
	by_time = late && is_late(m, r, was);
	late = by_time || (late && was->rev == is.rev && may_be_deferred(m));
	compare(m,
		&(struct expected){ TABLE_OWNER_PINS, kept(m, TABLE_OWNER_PINS, &is), live, late,
				    m->derivation.version },
		was);
	if (!shares_equal(was, live ? &is : NULL)) {
		m->mended->totals = true;
		m->mended->contested |= !by_time;
	}
	if (!same) {
		m->derivation.keeps_shares = is_being_ended(m, r);
		share_writes(&m->derivation, was, live ? &is : NULL);
		usage_writes(&m->derivation, m->view->view, &is, was, live ? &is : NULL,
			     m->now.now_us);
		end_record_write(m->store, m->view->view, r, was, m->derivation.out);
	}
	could = joined(is_tags, fact_index_tags(r->revision, m->mem), m->mem);
	if (was)
		could = joined(could, row_index_tags(was, m->mem), m->mem);
	expect_tags(m, &is, could, is_tags, late);
	expect_revisions(m, r, &is, is_tags);
}

/* What is stored of the requests of all of them. */
static bool read_pins(struct store *store, struct mending *all, size_t n, struct arena *mem,
		      struct err *err)
{
	struct row_wanted *stored;
	size_t total = 0, at = 0;

	for (size_t i = 0; i < n; i++)
		total += all[i].view->n_requests;
	stored = arena_new_array(mem, struct row_wanted, total);
	for (size_t i = 0; i < n; i++) {
		const struct folded_view *f = all[i].view;

		all[i].pins = &stored[at];
		for (size_t k = 0; k < f->n_requests; k++) {
			struct owner_pin key = key_of(&f->requests[k], f->view->cid);

			stored[at++] = (struct row_wanted){ TABLE_OWNER_PINS,
							    kept(&all[i], TABLE_OWNER_PINS, &key) };
		}
	}
	return store_rows_wanted(store, stored, total, mem, err);
}

static void expect_copy(struct mending *m, const struct copy *copy)
{
	struct peer_pin pin = derive_peer_pin(m->view, copy);
	struct peer_open open = { .peer_no = copy->peer_no, .cid = m->view->view->cid };
	bool is_open = derive_peer_open(m->view, copy, &open), late = may_be_deferred(m);

	expect(m, (struct expected){ TABLE_PINS_BY_PEER, &pin, derive_has_peer_pin(copy), late });
	expect(m, (struct expected){ .table = TABLE_PEER_OPEN,
				     .row = &open,
				     .there = is_open,
				     .late = late,
				     .contested = is_open && late });
}

/* By a program that wrote no size yet, or that marked an estimate with a time of a retry. */
static bool is_of_old(const struct expected *e, const struct peer_open *stored)
{
	struct peer_open is;

	if (e->table != TABLE_PEER_OPEN || !e->there || !stored)
		return false;
	is = *(const struct peer_open *)e->row;
	if (is.next_at == 0 && is.attempts == 0)
		is.next_at = stored->next_at;
	if (stored->size == 0)
		is.size = 0;
	return row_eq(TABLE_PEER_OPEN, stored, &is);
}

/* A missing row is late, because earlier releases wrote none. */
static void expect_damage_rows(struct mending *m)
{
	struct peer_open row;

	for (enum damage_index list = 0; list < DAMAGE_INDEXES; list++)
		if (derive_damage_row(m->view, list, &row))
			expect(m, (struct expected){ .table = TABLE_PEER_OPEN,
						     .row = &row,
						     .there = true,
						     .late = true });
}

static void expect_rows(struct mending *m)
{
	const struct folded_view *f = m->view;

	for (size_t i = 0; i < f->n_requests; i++)
		mend_request(m, &f->requests[i], m->pins[i].row);
	for (size_t i = 0; i < f->view->n_copies; i++)
		expect_copy(m, &f->view->copies[i]);
	expect_damage_rows(m);
}

static bool mend_expected(struct store *store, struct mending *all, size_t n, struct arena *mem,
			  struct err *err)
{
	struct row_wanted *stored;
	size_t total = 0, at = 0;

	for (size_t i = 0; i < n; i++)
		total += all[i].n_rows;
	stored = arena_new_array(mem, struct row_wanted, total);
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < all[i].n_rows; k++)
			stored[at++] =
				(struct row_wanted){ all[i].rows[k].table, all[i].rows[k].row };
	if (!store_rows_wanted(store, stored, total, mem, err))
		return false;
	at = 0;
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < all[i].n_rows; k++, at++) {
			struct expected *e = &all[i].rows[k];

			e->late |= is_of_old(e, stored[at].row);
			compare(&all[i], e, stored[at].row);
		}
	return true;
}

static struct mending mending(struct store *store, const struct view_wanted *of, int64_t now_us,
			      struct write_list *out, struct mended *mended)
{
	struct folded_view *f = arena_new_of(out->mem, struct folded_view);

	*f = view_fold(of->view, of->bucket, out->mem);
	*mended = (struct mended){ 0 };
	return (struct mending){ .store = store,
				 .view = f,
				 .now = derive_at(store, f, now_us, out->mem),
				 .derivation = { .out = out,
						 .version = f->version,
						 .writer = (uint16_t)store->options.instance,
						 .cluster = !store_serial(store),
						 .anew = true },
				 .mended = mended,
				 .mem = out->mem };
}

bool views_mend(struct store *store, const struct view_wanted *views, size_t n, int64_t now_us,
		struct write_list *out, struct mended *mended, struct err *err)
{
	struct mending *all = arena_new_array(out->mem, struct mending, n);
	struct recount_claims claims;

	if (n > 0 && !claims_recent(store, out->mem, &claims, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		all[i] = mending(store, &views[i], now_us, out, &mended[i]);
		all[i].derivation.claims = claims;
	}
	if (!read_pins(store, all, n, out->mem, err))
		return false;
	for (size_t i = 0; i < n; i++)
		expect_rows(&all[i]);
	return mend_expected(store, all, n, out->mem, err);
}

/* ---- where others write meanwhile -------------------------------------------------------- */

bool raise_floors(struct store *store, const struct view_wanted *views, size_t n, int64_t now_us,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct write_list out = { .mem = mem };

	for (size_t i = 0; i < n; i++) {
		struct cid_view *view = views[i].view;

		view->floor = store_version(store, views[i].bucket, view_version(view), now_us);
		view_floor_write(view->cid, views[i].bucket, WRITE_PUT, view->floor, &out);
	}
	return store->ops->write(store->backend, out.at, out.n, err);
}

struct repairs { /* of several CIDs, which are written together */
	const struct view_wanted *views;
	const struct mended *mended;
	size_t n;
	int64_t now_us;
};

/* Rule R10: a repair that changes totals or is contested has a wake row while it lasts.  It is not the one
 * of a change that was made at the same moment. */
static void cover_repairs(const struct repairs *r, enum write_kind kind, struct write_list *out)
{
	const struct wake cover = { .due_at = r->now_us + 2 * WAKE_MARGIN_US + 1,
				    .cause = WAKE_PEER };

	for (size_t i = 0; i < r->n; i++)
		if (r->mended[i].totals || r->mended[i].contested)
			wake_writes(r->views[i].view->cid, &cover, 1, kind, out);
}

/* Writes the repairs, and reads their views again. */
static bool write_repairs(struct store *store, const struct repairs *r,
			  const struct write_list *rows, int64_t began_us, struct err *err)
{
	struct write_list covers = { .mem = rows->mem }, doubts = covers, uncovers = covers;
	uint64_t *versions = arena_new_array(rows->mem, uint64_t, r->n);
	const struct write_list nothing = covers;
	bool slow;

	for (size_t i = 0; i < r->n; i++)
		versions[i] = view_version(r->views[i].view);
	cover_repairs(r, WRITE_PUT, &covers);
	if (!write_all(store, &covers, err) || !write_usage_first(store, rows, err))
		return false;
	slow = clock_mono_us(store->options.clock) - began_us > TOTALS_WRITE_US;
	if (!views_read(store, r->views, r->n, &nothing, rows->mem, err))
		return false;
	for (size_t i = 0; i < r->n; i++) {
		const bool raced = view_version(r->views[i].view) != versions[i];

		if (r->mended[i].contested || (r->mended[i].totals && (slow || raced)))
			doubt_totals(store, r->views[i].view->cid, &doubts);
	}
	cover_repairs(r, WRITE_DELETE, &uncovers);
	return write_all(store, &doubts, err) && write_all(store, &uncovers, err);
}

/* Writes what follows from views whose rows are wrong, above all that may be dated as high as they
 * are.  Leaves those that have changed meanwhile, as they are now. */
static bool mend_above(struct store *store, struct view_wanted *views, size_t *n, int64_t now_us,
		       struct arena *mem, struct err *err)
{
	struct view_wanted *topped = arena_new_array(mem, struct view_wanted, *n);
	struct cid_view *mended_for = arena_new_array(mem, struct cid_view, *n);
	struct mended *mended = arena_new_array(mem, struct mended, *n);
	uint64_t *floors = arena_new_array(mem, uint64_t, *n);
	struct write_list out = { .mem = mem }, nothing = out;
	size_t changed = 0, n_topped = 0;
	struct repairs repairs;
	int64_t began_us;

	if (!raise_floors(store, views, *n, now_us, err))
		return false;
	for (size_t i = 0; i < *n; i++)
		floors[i] = views[i].view->floor;
	if (!views_read(store, views, *n, &nothing, mem, err))
		return false;
	/* Rows are written only at a version that was stored before the read began.  A higher one
	 * may follow an end that the read has missed. */
	for (size_t i = 0; i < *n; i++) {
		mended_for[i] = *views[i].view;
		if (view_version(&mended_for[i]) == floors[i])
			topped[n_topped++] = views[i];
	}
	repairs = (struct repairs){
		.views = topped, .mended = mended, .n = n_topped, .now_us = now_us
	};
	began_us = clock_mono_us(store->options.clock);
	if (!views_mend(store, topped, n_topped, now_us, &out, mended, err) ||
	    !write_repairs(store, &repairs, &out, began_us, err))
		return false;
	for (size_t i = 0; i < *n; i++)
		if (view_version(&mended_for[i]) != floors[i] ||
		    !view_same(&mended_for[i], views[i].view))
			views[changed++] = views[i];
	*n = changed;
	return true;
}

bool views_mend_loose(struct store *store, const struct view_wanted *seen, size_t n, int64_t now_us,
		      struct arena *mem, struct mended *mended, struct err *err)
{
	struct view_wanted *left = arena_new_array(mem, struct view_wanted, n);
	struct cid_view *views = arena_new_array(mem, struct cid_view, n);

	for (size_t i = 0; i < n; i++) {
		views[i] = *seen[i].view;
		left[i] = (struct view_wanted){ seen[i].bucket, &views[i] };
	}
	for (int look = 0; n > 0; look++) {
		struct write_list unwritten = { .mem = mem };
		struct mended *found = look == 0 ? mended : arena_new_array(mem, struct mended, n);
		size_t wrong = 0;

		if (look == LOOKS_MAX)
			return err_set(err, ERR_UNAVAILABLE,
				       "a CID is changing too quickly to be repaired; retry");
		if (!views_mend(store, left, n, now_us, &unwritten, found, err))
			return false;
		for (size_t i = 0; i < n; i++)
			if (found[i].wrong + found[i].late > 0)
				left[wrong++] = left[i];
		n = wrong;
		if (n > 0 && !mend_above(store, left, &n, now_us, mem, err))
			return false;
	}
	return true;
}

/* ---- by CID ------------------------------------------------------------------------------- */

static struct view_wanted *views_of(struct store *store, const struct slice *cids, size_t n,
				    struct arena *mem)
{
	struct view_wanted *wanted = arena_new_array(mem, struct view_wanted, n);
	struct cid_view *views = arena_new_array(mem, struct cid_view, n);

	for (size_t i = 0; i < n; i++) {
		views[i].cid = cids[i];
		wanted[i] = (struct view_wanted){ store_bucket(store, cids[i]), &views[i] };
	}
	return wanted;
}

static bool mend_together(struct store *store, const struct view_wanted *views, size_t n,
			  bool dry_run, struct arena *mem, struct mended *mended, struct err *err)
{
	struct write_list out = { .mem = mem }, nothing = out;
	int64_t now_us = clock_wall_us(store->options.clock);

	if (!views_read(store, views, n, &nothing, mem, err))
		return false;
	if (!dry_run && !store_serial(store))
		return views_mend_loose(store, views, n, now_us, mem, mended, err);
	if (!views_mend(store, views, n, now_us, &out, mended, err))
		return false;
	return dry_run || out.n == 0 || store->ops->write(store->backend, out.at, out.n, err);
}

bool cids_mend(struct store *store, const struct slice *cids, size_t n, bool dry_run,
	       struct mended *mended, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t some;
	bool ok = true;

	for (size_t i = 0; i < n && ok; i += some) {
		uint32_t buckets[TOGETHER_MAX];
		struct view_wanted *views;

		arena_reset(mem);
		some = store_together_of(store, n - i);
		views = views_of(store, cids + i, some, mem);
		for (size_t k = 0; k < some; k++)
			buckets[k] = views[k].bucket;
		store_hold(store, buckets, some);
		if (!dry_run && store->ops->memos) /* they must stay exact */
			for (size_t k = 0; k < some; k++)
				memos_take(store->memos, bucket_shard(buckets[k]), cids[i + k],
					   mem);
		ok = mend_together(store, views, some, dry_run, mem, mended + i, err);
		store_let_go(store, buckets, some);
	}
	return ok;
}

bool store_repair(struct store *store, const struct slice *cids, size_t n, bool dry_run,
		  size_t *wrong, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct mended *mended = arena_new_array(mem, struct mended, n);

	if (!cids_mend(store, cids, n, dry_run, mended, err))
		return err_wrap(err, "repair");
	for (size_t i = 0; i < n; i++)
		wrong[i] = mended[i].wrong;
	return true;
}

static bool judge_together(struct store *store, const struct cid_view *views, size_t n,
			   struct arena *mem, bool *in_order, struct err *err)
{
	struct view_wanted *wanted = arena_new_array(mem, struct view_wanted, n);
	struct mended *mended = arena_new_array(mem, struct mended, n);
	struct cid_view *seen = arena_new_array(mem, struct cid_view, n);
	struct write_list unwritten = { .mem = mem };

	for (size_t i = 0; i < n; i++) {
		seen[i] = views[i];
		wanted[i] = (struct view_wanted){ store_bucket(store, seen[i].cid), &seen[i] };
	}
	if (!views_mend(store, wanted, n, clock_wall_us(store->options.clock), &unwritten, mended,
			err))
		return false;
	for (size_t i = 0; i < n; i++) /* of one that is empty the floor may go */
		in_order[i] = seen[i].n_facts + seen[i].n_copies > 0 &&
			      mended[i].wrong + mended[i].late == 0;
	return true;
}

void store_in_order(struct store *store, const struct cid_view *views, size_t n, bool *in_order)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err told_by_repair;
	size_t some;

	memset(in_order, 0, n * sizeof(*in_order));
	for (size_t i = 0; i < n; i += some) {
		arena_reset(mem);
		some = store_together_of(store, n - i);
		(void)judge_together(store, views + i, some, mem, in_order + i, &told_by_repair);
	}
}
