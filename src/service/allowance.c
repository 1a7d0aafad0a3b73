#include "service/allowance.h"

#include "model/lost_found.h"
#include "service/owners.h"
#include "store/kept.h"

uint64_t allowance_of_quota(struct quota_use use)
{
	const uint64_t used =
		use.used_bytes > use.predecessor_bytes ? use.used_bytes - use.predecessor_bytes : 0;
	const uint64_t left = use.max_bytes > used ? use.max_bytes - used : 0;
	const uint64_t margin = left / 10 > ALLOWANCE_MARGIN_MIN ? left / 10 : ALLOWANCE_MARGIN_MIN;

	if (use.max_bytes == 0 || left > ALLOWANCE_UNLIMITED - margin)
		return ALLOWANCE_UNLIMITED;
	return left + margin;
}

/* The predecessor of a followed version is a live pin, and that of a replacement is kept content. */
static bool read_predecessor(struct store *store, const struct fact *create, struct arena *mem,
			     uint64_t *bytes, struct err *err)
{
	const struct owner_pin pin = { .owner = create->owner,
				       .request_id = create->request_id,
				       .cid = create->cid };
	const struct owner_pin *old;

	if (ulid_is_zero(&create->replaces))
		return true;
	if (!store_find(store, create->owner, create->replaces, mem, &old, err))
		return false;
	if (!old && !store_find_kept(store, &pin, mem, &old, err))
		return false;
	*bytes = old ? old->size : 0;
	return true;
}

static bool read_quota(struct store *store, uint64_t default_quota, const struct fact *create,
		       struct quota_use *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_row key = { .owner = create->owner };
	const struct owner_bounds defaults = { .max_bytes = default_quota };
	struct owner_usage usage;
	const void *row;

	if (!store_row(store, TABLE_OWNERS, &key, mem, &row, err))
		return false;
	*out = (struct quota_use){ .max_bytes =
					   owner_bounds_of(&defaults, row ? row : &key).max_bytes };
	if (out->max_bytes == 0)
		return true;
	if (!store_usage(store, create->owner, &usage, err))
		return false;
	out->used_bytes = usage.bytes;
	return read_predecessor(store, create, mem, &out->predecessor_bytes, err);
}

/* The root block of a direct pin is damaged, and the DAG was never there.  A DAG keeps its size. */
static bool had_only_root(const struct copy *copy, bool was_direct)
{
	return copy_is_damaged(copy) && copy->size == 0 &&
	       (was_direct || copy->partial.state > PARTIAL_NONE);
}

static bool has_direct_request(const struct request *requests, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (requests[i].create->mode == PIN_DIRECT)
			return true;
	return false;
}

static struct allowance allowance_of_copies(const struct cid_view *view, bool was_direct)
{
	bool was_complete = false, is_complete = false, was_large = false;

	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *copy = &view->copies[i];
		const struct copy_use use = copy_use(copy, copy_need(PIN_RECURSIVE, view->cid));
		const uint64_t size = copy_measured_size(copy);

		if (had_only_root(copy, was_direct))
			continue;
		was_complete |= use.had_content;
		is_complete |= use.is_charged;
		/* A small size may be that of an earlier direct pin, unless the copy still has the DAG. */
		was_large |= use.had_content &&
			     (size == 0 || size > ALLOWANCE_MARGIN_MIN || use.is_source);
	}
	return (struct allowance){ .bytes = was_large ? ALLOWANCE_UNLIMITED : ALLOWANCE_MARGIN_MIN,
				   .is_irreplaceable = was_complete && !is_complete };
}

static bool wants_dag(const struct request *r)
{
	return request_is_open(r) && r->create->mode == PIN_RECURSIVE;
}

bool allowance_read(struct store *store, uint64_t default_quota, struct slice cid, uint64_t needed,
		    struct allowance *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice last_owner = { 0 };
	struct request *requests;
	struct cid_view view;
	size_t n;

	if (!store_view(store, cid, mem, &view, err))
		return false;
	n = requests_fold(view.facts, view.n_facts, mem, &requests);
	*out = allowance_of_copies(&view, has_direct_request(requests, n));
	for (size_t i = 0; i < n && out->bytes < needed; i++) {
		const struct fact *create = requests[i].create;
		struct quota_use use;

		if (!wants_dag(&requests[i]))
			continue;
		if (request_is_entry(&requests[i])) { /* it stands for content that was complete */
			out->bytes = ALLOWANCE_UNLIMITED;
			break;
		}
		if (slice_eq(create->owner, last_owner) && ulid_is_zero(&create->replaces))
			continue;
		out->is_shared |= last_owner.len > 0 && !slice_eq(create->owner, last_owner);
		last_owner = create->owner;
		if (!read_quota(store, default_quota, create, &use, err))
			return false;
		if (allowance_of_quota(use) > out->bytes)
			out->bytes = allowance_of_quota(use);
	}
	return true;
}
