#include "store/derive.h"

#include <assert.h>

#include "base/clock.h"
#include "model/casefold.h"
#include "store/damage_index.h"
#include "store/fallback.h"
#include "store/shares.h"

void write_list_add(struct write_list *list, struct store_write write)
{
	list->at = arena_grow(list->mem, list->at, list->n, &list->cap, sizeof(*list->at));
	list->at[list->n++] = write;
}

void write_list_sum_totals(struct write_list *list)
{
	struct owner_total *sums = arena_new_array(list->mem, struct owner_total, list->n);
	size_t n_sums = 0, n_kept = 0;

	for (size_t i = 0; i < list->n; i++) {
		struct store_write write = list->at[i];
		const struct owner_total *more = write.row;
		size_t k = 0;

		if (write.kind != WRITE_ADD) {
			list->at[n_kept++] = write;
			continue;
		}
		while (k < n_sums &&
		       (sums[k].status != more->status || sums[k].writer != more->writer ||
			!slice_eq(sums[k].owner, more->owner)))
			k++;
		if (k < n_sums) {
			sums[k].pins = (int64_t)((uint64_t)sums[k].pins + (uint64_t)more->pins);
			sums[k].bytes = (int64_t)((uint64_t)sums[k].bytes + (uint64_t)more->bytes);
			continue;
		}
		sums[n_sums] = *more;
		write.row = &sums[n_sums++];
		list->at[n_kept++] = write;
	}
	list->n = n_kept;
}

/* ---- the view ---------------------------------------------------------------------- */

static struct slice first_owner(const struct request *requests, size_t n)
{
	const struct request *first = NULL;

	for (size_t i = 0; i < n; i++) {
		const struct request *r = &requests[i];

		if (r->life == REQUEST_ENDED || (first && first->life < r->life))
			continue;
		if (!first || r->life < first->life ||
		    ulid_cmp(&r->create->request_id, &first->create->request_id) < 0)
			first = r;
	}
	return first ? first->create->owner : (struct slice){ NULL, 0 };
}

struct top {
	uint64_t version;
	size_t n; /* parts that have it */
};

static void top_add(struct top *top, uint64_t version)
{
	if (version > top->version)
		*top = (struct top){ version, 1 };
	else if (version == top->version)
		top->n++;
}

static struct top view_top(const struct cid_view *view)
{
	struct top top = { view->floor, 1 };

	for (size_t i = 0; i < view->n_facts; i++)
		top_add(&top, view->facts[i].rev);
	for (size_t i = 0; i < view->n_copies; i++) {
		top_add(&top, view->copies[i].gen);
		top_add(&top, view->copies[i].stamp);
	}
	return top;
}

uint64_t view_version(const struct cid_view *view)
{
	return view_top(view).version;
}

bool view_topped_by(const struct cid_view *view, uint64_t version)
{
	struct top top = view_top(view);

	return top.version == version && top.n == 1;
}

struct folded_view view_fold(const struct cid_view *view, uint32_t bucket, struct arena *mem)
{
	struct folded_view f = { .view = view, .bucket = bucket };

	f.n_requests = requests_fold(view->facts, view->n_facts, mem, &f.requests);
	f.owner = first_owner(f.requests, f.n_requests);
	f.version = view_version(view);
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].size > f.size)
			f.size = view->copies[i].size;
	return f;
}

/* ---- rows -------------------------------------------------------------------------- */

uint32_t period_of(const struct ulid *id)
{
	return (uint32_t)(ulid_ms(id) / (US_PER_DAY / US_PER_MS));
}

struct owner_pin request_row(const struct request *request, struct request_copies count,
			     enum pin_status status)
{
	const struct fact *create = request->create;
	struct owner_pin row = {
		.owner = create->owner,
		.period = period_of(&create->request_id),
		.request_id = create->request_id,
		.cid = create->cid,
		.cid_base = create->cid_base,
		.mode = create->mode,
		.status = (uint8_t)status,
		.created_at = create->created_at,
		.rev = request->revision->rev,
		.settings = request->revision->settings,
		.size = count.size,
		.copies = (uint16_t)count.pinned,
	};

	row.origins = request_origins(request);
	return row;
}

struct owner_pin derive_owner_pin(const struct folded_view *view, const struct request *request,
				  const struct derive_now *now, const struct owner_pin *stored)
{
	struct request_copies count = request_copies(request, view->view->copies,
						     view->view->n_copies, now->zones, now->now_us);
	enum pin_status status =
		request_copies_status(request, count, now->now_us, now->expiring_us);
	struct owner_pin row = request_row(request, count, status);
	const struct fallback fallback = fallback_of(view, request, now->zones, count);

	assert(request_has_row(request));
	row.copies = (uint16_t)(row.copies + fallback.copies);
	row.size = fallback.size > row.size ? fallback.size : row.size;
	if (request_is_kept(request)) {
		row.replaced_by = request->end->replaced_by;
		row.expires_at = 0;
		row.status = (uint8_t)(status == STATUS_EXPIRING ? STATUS_PINNED : status);
	}
	row.cid = view->view->cid;
	row.changed_at = stored && stored->status == row.status ? stored->changed_at : now->now_us;
	return row;
}

static struct slice prefixed(struct arena *mem, const char *prefix, struct slice text)
{
	uint8_t *p = arena_alloc(mem, 2 + text.len);

	memcpy(p, prefix, 2);
	if (text.len > 0)
		memcpy(p + 2, text.ptr, text.len);
	return (struct slice){ p, 2 + text.len };
}

static struct slice_list index_tags(struct slice name, struct slice_list tags, struct arena *mem)
{
	struct slice_list list = { arena_new_array(mem, struct slice, tags.n + 3), 0 };

	for (size_t i = 0; i < tags.n; i++)
		list.at[list.n++] = prefixed(mem, "t:", tags.at[i]);
	if (name.len > 0)
		list.at[list.n++] = prefixed(mem, "n:", casefold(name, mem));
	return list;
}

struct slice_list row_index_tags(const struct owner_pin *row, struct arena *mem)
{
	struct slice_list list = index_tags(row->name, row->tags, mem);

	if (row_is_kept(row))
		return (struct slice_list){ 0 };
	if (row->status == STATUS_FAILED)
		list.at[list.n++] = SLICE_LIT("s:failed");
	if (row->status == STATUS_EXPIRING)
		list.at[list.n++] = SLICE_LIT("s:expiring");
	return list;
}

bool is_status_tag(struct slice tag)
{
	return slice_eq_str(tag, "s:failed") || slice_eq_str(tag, "s:expiring");
}

struct slice_list fact_index_tags(const struct fact *revision, struct arena *mem)
{
	struct slice_list list = index_tags(revision->name, revision->tags, mem);

	list.at[list.n++] = SLICE_LIT("s:failed");
	list.at[list.n++] = SLICE_LIT("s:expiring");
	return list;
}

struct tag_pin derive_tag(const struct owner_pin *row, struct slice tag)
{
	return (struct tag_pin){
		.owner = row->owner,
		.tag = tag,
		.period = row->period,
		.request_id = row->request_id,
		.cid = row->cid,
	};
}

struct ttl_row derive_ttl(const struct owner_pin *row)
{
	return (struct ttl_row){
		.ttl_bucket = hour_of(row->expires_at),
		.expires_at = row->expires_at,
		.cid = row->cid,
		.owner = row->owner,
		.request_id = row->request_id,
		.rev = row->rev,
	};
}

bool derive_has_peer_pin(const struct copy *copy)
{
	return copy->gen > 0 || copy_is_kept_unordered(copy);
}

struct peer_pin derive_peer_pin(const struct folded_view *view, const struct copy *copy)
{
	return (struct peer_pin){
		.peer_no = copy->peer_no,
		.pb = (uint16_t)(view->bucket >> (BUCKET_BITS - 12)),
		.cid = view->view->cid,
		.gen = copy->gen,
		.state = peer_pin_state(copy),
		.desired = copy->desired,
		.size = copy_measured_size(copy),
	};
}

bool derive_peer_open(const struct folded_view *view, const struct copy *copy,
		      struct peer_open *out)
{
	if (copy->gen == 0 || copy_settled(copy))
		return false;
	*out = (struct peer_open){
		.peer_no = copy->peer_no,
		.cid = view->view->cid,
		.gen = copy->gen,
		.desired = copy->desired,
		.mode = copy->mode,
		.priority = copy->priority,
		.owner = view->owner,
		.stamp = copy->stamp,
		.attempts = copy->attempts,
		.next_at = copy->next_at,
		.since = copy->assigned_at,
		.size = view->size,
	};
	return true;
}

/* ---- differences --------------------------------------------------------------------- */

static void write_row(const struct derivation *d, enum table table, enum write_kind kind,
		      const void *row)
{
	size_t size = table_schema(table)->row_size;
	void *kept = arena_alloc(d->out->mem, size);

	memcpy(kept, row, size);
	write_list_add(d->out,
		       (struct store_write){
			       .table = table, .kind = kind, .version = d->version, .row = kept });
}

static void tag_writes(const struct derivation *d, const struct owner_pin *any,
		       struct slice_list was, struct slice_list is)
{
	for (size_t i = 0; i < was.n; i++)
		if (!slice_list_has(is, was.at[i])) {
			struct tag_pin row = derive_tag(any, was.at[i]);

			write_row(d, TABLE_TAGS_INDEX, WRITE_DELETE, &row);
		}
	for (size_t i = 0; i < is.n; i++)
		if (d->anew || !slice_list_has(was, is.at[i])) {
			struct tag_pin row = derive_tag(any, is.at[i]);

			write_row(d, TABLE_TAGS_INDEX, WRITE_PUT, &row);
		}
}

/* A row is written once, at the version of its revision. */
static void ttl_write(const struct derivation *d, enum write_kind kind, const struct owner_pin *pin)
{
	struct derivation once = *d;
	struct ttl_row row = derive_ttl(pin);

	once.version = pin->rev;
	write_row(&once, TABLE_PIN_TTL_QUEUE, kind, &row);
}

static void ttl_writes(const struct derivation *d, const struct owner_pin *was,
		       const struct owner_pin *is)
{
	bool same = was && is && was->expires_at == is->expires_at && was->rev == is->rev;

	if (!d->cluster && was && was->expires_at != 0 && !same)
		ttl_write(d, WRITE_DELETE, was);
	if (is && is->expires_at != 0 && (d->anew || !same))
		ttl_write(d, WRITE_PUT, is);
}

void derive_pin_writes(const struct derivation *d, const struct owner_pin *was,
		       struct slice_list was_tags, const struct owner_pin *is)
{
	struct slice_list none = { NULL, 0 };

	assert(was || is);
	if (was && is && !d->anew && row_eq(TABLE_OWNER_PINS, was, is))
		return;
	share_writes(d, was, is);
	write_row(d, TABLE_OWNER_PINS, is ? WRITE_PUT : WRITE_DELETE, is ? is : was);
	tag_writes(d, is ? is : was, was_tags, is ? row_index_tags(is, d->out->mem) : none);
	ttl_writes(d, was, is);
}

void derive_gone_writes(const struct derivation *d, const struct owner_pin *was,
			const struct owner_pin *key, struct slice_list tags)
{
	share_writes(d, was, NULL);
	write_row(d, TABLE_OWNER_PINS, WRITE_DELETE, key);
	tag_writes(d, key, tags, (struct slice_list){ NULL, 0 });
}

static const struct copy *copy_of_peer(const struct cid_view *view, uint32_t peer_no)
{
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == peer_no)
			return &view->copies[i];
	return NULL;
}

static void peer_open_writes(const struct derivation *d, const struct folded_view *was,
			     const struct copy *before, const struct folded_view *is,
			     const struct copy *copy)
{
	struct peer_open old, new;
	bool stored = before && derive_peer_open(was, before, &old);
	bool open = copy && derive_peer_open(is, copy, &new);

	if (open) {
		if (d->anew || !stored || !row_eq(TABLE_PEER_OPEN, &old, &new))
			write_row(d, TABLE_PEER_OPEN, WRITE_PUT, &new);
	} else if (stored || d->anew) {
		const struct copy *c = copy ? copy : before;

		new = (struct peer_open){ .peer_no = c->peer_no, .cid = is->view->cid };
		write_row(d, TABLE_PEER_OPEN, WRITE_DELETE, &new);
	}
}

static void peer_pin_writes(const struct derivation *d, const struct folded_view *was,
			    const struct copy *before, const struct folded_view *is,
			    const struct copy *copy)
{
	bool stored = before && derive_has_peer_pin(before);
	bool held = copy && derive_has_peer_pin(copy);
	struct peer_pin old = { 0 }, new;

	if (stored)
		old = derive_peer_pin(was, before);
	if (held) {
		new = derive_peer_pin(is, copy);
		if (d->anew || !stored || !row_eq(TABLE_PINS_BY_PEER, &old, &new))
			write_row(d, TABLE_PINS_BY_PEER, WRITE_PUT, &new);
	} else if (stored) {
		write_row(d, TABLE_PINS_BY_PEER, WRITE_DELETE, &old);
	}
}

/* Unlike other rows, these are not deleted for `anew` alone: nearly every CID would leave tombstones
 * in one place.  store_damage_index_prune() removes a row that a crash has left. */
static void damage_index_writes(const struct derivation *d, const struct folded_view *was,
				const struct folded_view *is)
{
	for (enum damage_index list = 0; list < DAMAGE_INDEXES; list++) {
		struct peer_open row;
		const bool stored = derive_damage_row(was, list, &row);
		const bool listed = derive_damage_row(is, list, &row);

		if (listed && (d->anew || !stored))
			write_row(d, TABLE_PEER_OPEN, WRITE_PUT, &row);
		else if (!listed && (stored || d->may_be_listed))
			write_row(d, TABLE_PEER_OPEN, WRITE_DELETE, &row);
	}
}

void derive_copy_writes(const struct derivation *d, const struct folded_view *was,
			const struct folded_view *is)
{
	damage_index_writes(d, was, is);
	for (size_t i = 0; i < is->view->n_copies; i++) {
		const struct copy *copy = &is->view->copies[i];
		const struct copy *before = copy_of_peer(was->view, copy->peer_no);

		peer_pin_writes(d, was, before, is, copy);
		peer_open_writes(d, was, before, is, copy);
	}
	for (size_t i = 0; i < was->view->n_copies; i++) {
		const struct copy *before = &was->view->copies[i];

		if (copy_of_peer(is->view, before->peer_no))
			continue;
		peer_pin_writes(d, was, before, is, NULL);
		peer_open_writes(d, was, before, is, NULL);
	}
}
