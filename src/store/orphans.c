#include "store/orphans.h"

#include <stddef.h>

#include "base/alloc.h"
#include "base/log.h"
#include "store/damage_index.h"
#include "store/shares.h"
#include "store/usage_writes.h"

static bool is_request(const struct request *r, struct slice owner, struct ulid id)
{
	return r->create && slice_eq(r->create->owner, owner) &&
	       ulid_cmp(&r->create->request_id, &id) == 0;
}

static const struct request *request_with_row(const struct folded_view *view, struct slice owner,
					      struct ulid id)
{
	for (size_t i = 0; i < view->n_requests; i++) {
		const struct request *r = &view->requests[i];

		if (request_has_row(r) && is_request(r, owner, id))
			return r;
	}
	return NULL;
}

static const struct copy *desired_copy(const struct folded_view *view, uint32_t peer_no)
{
	for (size_t i = 0; i < view->view->n_copies; i++)
		if (view->view->copies[i].peer_no == peer_no &&
		    derive_has_peer_pin(&view->view->copies[i]))
			return &view->view->copies[i];
	return NULL;
}

/* Whether a row of the key of `row` belongs to the view. */
struct explain {
	struct store *store;
	const struct folded_view *view;
	const struct owner_pin *pin; /* of a tag: the row of its pin as it is stored, NULL: none */
	struct arena *mem;
};

static bool explains_pin(const struct explain *e, const void *row)
{
	const struct owner_pin *pin = row;

	return request_with_row(e->view, pin->owner, pin->request_id) && pin->shard == 0 &&
	       pin->period == period_of(&pin->request_id);
}

/* By the truth as it is now, or by the row of the pin as it is stored: that was found right for
 * when it was written. */
static bool explains_tag(const struct explain *e, const void *row)
{
	const struct tag_pin *tag = row;
	const struct request *r = request_with_row(e->view, tag->owner, tag->request_id);
	struct derive_now now;
	struct owner_pin pin;

	if (!r || tag->period != period_of(&tag->request_id))
		return false;
	now = derive_at(e->store, e->view, clock_wall_us(e->store->options.clock), e->mem);
	pin = derive_owner_pin(e->view, r, &now, NULL);
	return slice_list_has(row_index_tags(&pin, e->mem), tag->tag) ||
	       (e->pin && slice_list_has(row_index_tags(e->pin, e->mem), tag->tag));
}

static bool explains_ttl(const struct explain *e, const void *row)
{
	const struct ttl_row *ttl = row;
	const struct request *r = request_with_row(e->view, ttl->owner, ttl->request_id);
	struct owner_pin pin = { .expires_at = ttl->expires_at };

	if (!r || r->life != REQUEST_LIVE)
		return false;
	return r->revision->rev == ttl->rev && ttl->shard == 0 &&
	       r->revision->expires_at == ttl->expires_at &&
	       derive_ttl(&pin).ttl_bucket == ttl->ttl_bucket;
}

static bool explains_peer_pin(const struct explain *e, const void *row)
{
	const struct peer_pin *pin = row;
	const struct copy *copy = desired_copy(e->view, pin->peer_no);

	return copy && derive_peer_pin(e->view, copy).pb == pin->pb;
}

static bool explains_open(const struct explain *e, const void *row)
{
	const struct peer_open *open = row;
	const struct copy *copy = desired_copy(e->view, open->peer_no);
	struct peer_open is;

	if (open->hour != 0 || open->shard != 0)
		return false;
	for (enum damage_index list = 0; list < DAMAGE_INDEXES; list++)
		if (open->peer_no == damage_index_peer_no(list))
			return derive_damage_row(e->view, list, &is);
	return copy && derive_peer_open(e->view, copy, &is);
}

static const struct derived_table {
	enum table table;
	size_t cid; /* offset of its column */
	bool (*explains)(const struct explain *e, const void *row);
} derived[ORPHAN_TABLES] = {
	{ TABLE_OWNER_PINS, offsetof(struct owner_pin, cid), explains_pin },
	{ TABLE_TAGS_INDEX, offsetof(struct tag_pin, cid), explains_tag },
	{ TABLE_PIN_TTL_QUEUE, offsetof(struct ttl_row, cid), explains_ttl },
	{ TABLE_PINS_BY_PEER, offsetof(struct peer_pin, cid), explains_peer_pin },
	{ TABLE_PEER_OPEN, offsetof(struct peer_open, cid), explains_open },
};

enum table orphan_table(size_t i)
{
	return derived[i].table;
}

bool orphan_is_searched(const struct store *store, size_t i)
{
	return derived[i].table != TABLE_PIN_TTL_QUEUE || store_serial(store);
}

struct slice orphan_cid(size_t i, const void *row)
{
	struct slice cid;

	memcpy(&cid, (const uint8_t *)row + derived[i].cid, sizeof(cid));
	return cid;
}

/* Stops the charge for the pin of an orphaned row, and records its end if its request has one. */
static void end_orphaned_pin(struct store *store, const struct derivation *how,
			     const struct view_wanted *of, const struct owner_pin *pin)
{
	struct folded_view folded = view_fold(of->view, of->bucket, how->out->mem);

	if (request_with_row(&folded, pin->owner, pin->request_id))
		return; /* only the row's key is wrong, and the pin has another row */
	usage_writes(how, of->view, pin, pin, NULL, clock_wall_us(store->options.clock));
	for (size_t i = 0; i < folded.n_requests; i++)
		if (is_request(&folded.requests[i], pin->owner, pin->request_id))
			end_record_write(store, of->view, &folded.requests[i], pin, how->out);
}

/* `row` is as it is stored now. */
static bool remove_orphan(struct store *store, enum table table, const void *row,
			  const struct view_wanted *of, uint64_t version, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct write_list out = { .mem = mem };
	struct derivation how = { .out = &out,
				  .version = version,
				  .writer = (uint16_t)store->options.instance,
				  .cluster = !store_serial(store),
				  .anew = true };
	const struct owner_pin *pin = table == TABLE_OWNER_PINS ? row : NULL;

	if (pin && !claims_recent(store, mem, &how.claims, err))
		return false;
	write_list_add(&out, (struct store_write){ .table = table,
						   .kind = WRITE_DELETE,
						   .version = how.version,
						   .row = row });
	share_writes(&how, pin, NULL);
	if (pin)
		end_orphaned_pin(store, &how, of, pin);
	if (!write_usage_first(store, &out, err))
		return false;
	/* The totals may never have had the row, or somebody else may remove it too. */
	return !pin || recount_mark(store, &pin->owner, 1, err);
}

/* The CIDs that the rows name, and of tags the rows of their pins. */
static bool read_causes(struct store *store, size_t i, const void *const *rows, size_t n,
			const struct view_wanted *views, struct row_wanted *pins, struct arena *mem,
			struct err *err)
{
	if (!views_probe(store, views, n, mem, err))
		return false;
	if (derived[i].table != TABLE_TAGS_INDEX)
		return true;
	for (size_t k = 0; k < n; k++) {
		const struct tag_pin *tag = rows[k];
		struct owner_pin *key = arena_new_of(mem, struct owner_pin);

		*key = (struct owner_pin){ .owner = tag->owner,
					   .period = period_of(&tag->request_id),
					   .request_id = tag->request_id };
		pins[k] = (struct row_wanted){ TABLE_OWNER_PINS, key };
	}
	return store_rows_wanted(store, pins, n, mem, err);
}

/* Sets stored[k] to the stored row if it is an orphan, and otherwise to NULL. */
static bool judge(struct store *store, size_t i, const void *const *rows, size_t n,
		  const struct view_wanted *views, const void **stored, struct arena *mem,
		  struct err *err)
{
	struct row_wanted *pins = arena_new_array(mem, struct row_wanted, n);

	if (!read_causes(store, i, rows, n, views, pins, mem, err))
		return false;
	for (size_t k = 0; k < n; k++) {
		struct folded_view folded = view_fold(views[k].view, views[k].bucket, mem);
		const struct explain e = { store, &folded, pins[k].row, mem };

		stored[k] = NULL;
		if (derived[i].explains(&e, rows[k]))
			continue;
		/* The row was listed earlier, and a change may have deleted it since. */
		if (!store_row(store, derived[i].table, rows[k], mem, &stored[k], err))
			return false;
	}
	return true;
}

/* On a cluster the row is judged again after the floor is raised.  A concurrent change that needs the row
 * is then either seen here, or sees the floor and writes the row above the deletion. */
static bool remove_if_still_orphan(struct store *store, size_t i, const struct view_wanted *of,
				   const void **stored, struct arena *mem, struct err *err)
{
	const void *row = *stored;
	uint64_t version = view_version(of->view);

	if (!store_serial(store)) {
		if (!raise_floors(store, of, 1, clock_wall_us(store->options.clock), err))
			return false;
		version = of->view->floor;
		if (!judge(store, i, &row, 1, of, stored, mem, err))
			return false;
	}
	return !*stored || remove_orphan(store, derived[i].table, *stored, of, version, err);
}

static bool judge_held(struct store *store, size_t i, const void *const *rows, size_t n,
		       bool remove, bool *orphan, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct view_wanted *views = arena_new_array(mem, struct view_wanted, n);
	uint32_t *buckets = arena_new_array(mem, uint32_t, n);
	const void **stored = arena_new_array(mem, const void *, n);
	bool ok;

	for (size_t k = 0; k < n; k++) {
		struct cid_view *view = arena_new_of(mem, struct cid_view);

		view->cid = orphan_cid(i, rows[k]);
		buckets[k] = store_bucket(store, view->cid);
		views[k] = (struct view_wanted){ buckets[k], view };
		orphan[k] = false;
	}
	store_hold(store, buckets, n);
	ok = judge(store, i, rows, n, views, stored, mem, err);
	for (size_t k = 0; k < n && ok; k++) {
		if (remove && stored[k])
			ok = remove_if_still_orphan(store, i, &views[k], &stored[k], mem, err);
		orphan[k] = ok && stored[k];
	}
	store_let_go(store, buckets, n);
	return ok;
}

/* There are few, and each takes some steps to remove: nobody else is held off meanwhile. */
bool orphans_judge(struct store *store, size_t i, const void *const *rows, size_t n, bool remove,
		   bool *orphan, struct err *err)
{
	bool alone = remove && n == 1, ok = judge_held(store, i, rows, n, alone, orphan, err);

	if (alone || !remove)
		return ok;
	for (size_t k = 0; k < n; k++) {
		if (ok && orphan[k])
			ok = judge_held(store, i, &rows[k], 1, true, &orphan[k], err);
		else
			orphan[k] = false;
	}
	return ok;
}

bool store_damage_index_prune(struct store *store, enum damage_index list, struct slice cid,
			      struct err *err)
{
	const struct peer_open key = { .peer_no = damage_index_peer_no(list), .cid = cid };
	const void *row = &key;
	size_t i = 0;
	bool removed;

	while (derived[i].table != TABLE_PEER_OPEN)
		i++;
	return orphans_judge(store, i, &row, 1, true, &removed, err);
}

/* ---- a walk ------------------------------------------------------------------------------ */

struct orphan_walk {
	struct store *store;
	size_t at;                /* table it is in */
	const void *after;        /* row it has seen last, in `mem`; NULL: none of it */
	struct arena *mem, *page; /* of `after`, and of the page being read */
};

struct orphan_walk *orphan_walk_new(struct store *store)
{
	struct orphan_walk *walk = xcalloc(1, sizeof(*walk));

	walk->store = store;
	walk->at = rand_below(store->options.rand, ORPHAN_TABLES);
	walk->mem = arena_new();
	walk->page = arena_new();
	return walk;
}

void orphan_walk_free(struct orphan_walk *walk)
{
	if (!walk)
		return;
	arena_free(walk->mem);
	arena_free(walk->page);
	xfree(walk);
}

static void next_table(struct orphan_walk *walk)
{
	walk->at = (walk->at + 1) % ORPHAN_TABLES;
	walk->after = NULL;
}

/* `row` is of the page being read: that one is to be kept until the next page was read. */
static void pass(struct orphan_walk *walk, const void *row, bool first)
{
	if (first) {
		struct arena *mem = walk->mem;

		walk->mem = walk->page;
		walk->page = mem;
	}
	walk->after = row;
}

struct unread { /* rows whose CID could not be */
	size_t n;
	struct err why; /* the last could not */
};

/* Counts those of some rows that are removed.  A CID that cannot be read keeps its rows, and holds
 * no other up. */
static bool remove_some(struct orphan_walk *walk, const void *const *rows, size_t n,
			size_t *removed, struct unread *unread, struct err *err)
{
	bool orphan[TOGETHER_MAX];
	bool ok = orphans_judge(walk->store, walk->at, rows, n, true, orphan, err);

	for (size_t i = 0; i < n; i++)
		*removed += orphan[i];
	if (!ok && store_unreadable(err) && n > 1)
		return remove_some(walk, rows, n / 2, removed, unread, err) &&
		       remove_some(walk, rows + n / 2, n - n / 2, removed, unread, err);
	if (ok)
		return true;
	*unread = (struct unread){ unread->n + 1, *err };
	return store_unreadable(err);
}

/* Up to `limit` rows of the table that the walk is in. */
static bool walk_page(struct orphan_walk *walk, size_t limit, size_t *seen, size_t *removed,
		      struct err *err)
{
	struct unread unread = { 0 };
	const void **rows;
	size_t some;

	arena_reset(walk->page);
	if (!store_readable_rows(walk->store, derived[walk->at].table, walk->after, limit,
				 walk->page, &rows, seen, err))
		return false;
	for (size_t i = 0; i < *seen; i += some) {
		some = store_together_of(walk->store, *seen - i);
		if (!remove_some(walk, rows + i, some, removed, &unread, err))
			return false;
		pass(walk, rows[i + some - 1], i == 0);
	}
	if (unread.n > 0)
		log_error("cannot check %zu index rows of %s against the pins they refer to: %s",
			  unread.n, table_schema(derived[walk->at].table)->name, unread.why.text);
	return true;
}

static bool walk_table(struct orphan_walk *walk, size_t limit, size_t *seen, size_t *removed,
		       struct err *err)
{
	size_t before = *removed;
	bool ok = walk_page(walk, limit, seen, removed, err);

	if (*removed > before)
		log_warn("removed %zu orphaned rows from %s", *removed - before,
			 table_schema(derived[walk->at].table)->name);
	return ok;
}

bool orphan_walk_step(struct orphan_walk *walk, size_t limit, size_t *removed, struct err *err)
{
	*removed = 0;
	for (size_t tables = 0; tables <= ORPHAN_TABLES && limit > 0; tables++) {
		size_t seen = 0;

		if (orphan_is_searched(walk->store, walk->at) &&
		    !walk_table(walk, limit, &seen, removed, err))
			return false;
		limit -= seen;
		if (limit > 0)
			next_table(walk);
	}
	return true;
}
