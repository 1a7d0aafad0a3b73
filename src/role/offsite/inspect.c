/* inspect.c -- reads all that the plan of a CID depends on. */
#include "planning/overdue.h"
#include "role/offsite/internal.h"
#include "service/deny.h"
#include "service/owners.h"
#include "service/recovery.h"

uint32_t keeper_stamp(uint32_t place, uint64_t epoch)
{
	uint8_t both[2 * sizeof(uint64_t)];

	for (size_t i = 0; i < sizeof(uint64_t); i++) {
		both[i] = (uint8_t)((uint64_t)place >> (8 * i));
		both[sizeof(uint64_t) + i] = (uint8_t)(epoch >> (8 * i));
	}
	return slice_hash(MAP_KEY(both)) | 1U << 31;
}

bool keeper_read_quota(struct keeper *k, struct slice owner, uint64_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_bounds defaults = { .max_bytes = k->options.default_quota };
	const struct owner_row key = { .owner = owner };
	const void *row;

	if (!store_row(k->options.docs.store, TABLE_OWNERS, &key, mem, &row, err))
		return false;
	*out = owner_bounds_of(&defaults, row ? row : &key).max_bytes;
	return true;
}

struct owner_state {
	struct slice name;
	bool is_on, is_over_limit;
};

static bool read_owner(struct keeper *k, struct slice name, struct owner_state *out,
		       struct err *err)
{
	const struct owner_tally *tally;
	int64_t ended_bytes;
	uint64_t quota;

	*out = (struct owner_state){ .name = name };
	if (!offsite_owner_is_on(&k->options.docs, name, &out->is_on, err))
		return false;
	pthread_mutex_lock(&k->lock);
	tally = map_get(&k->tally.owners, name);
	ended_bytes = tally ? tally->ended_bytes : 0;
	pthread_mutex_unlock(&k->lock);
	if (!out->is_on || ended_bytes <= 0)
		return true;
	if (!keeper_read_quota(k, name, &quota, err))
		return false;
	out->is_over_limit = quota > 0 && (uint64_t)ended_bytes > quota;
	return true;
}

static struct offsite_request describe(const struct request *r, const struct cid_view *view)
{
	struct offsite_request out = { .request = r, .is_open = offsite_request_is_open(r, view) };

	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *copy = &view->copies[i];

		if (request_use(r, copy).serves)
			out.copied_at =
				copy->observed_at > 0 ? copy->observed_at : r->create->created_at;
	}
	return out;
}

/* The owner's settings are not read for a pin that is written, or that has no content yet. */
static bool depends_on_owner(const struct offsite_record *record, const struct offsite_request *r)
{
	const struct offsite_pin *pin = offsite_record_pin(record, &r->request->create->request_id);

	if (record->files == FILES_NONE)
		return r->copied_at > 0;
	if (!pin || !pin->indexed || record->is_extra)
		return true;
	return record->files != FILES_WHOLE || record->mode < r->request->create->mode;
}

static bool read_requests(struct keeper *k, struct inspection *seen, struct arena *mem,
			  struct err *err)
{
	struct offsite_view *v = &seen->view;
	struct owner_state owner = { 0 };
	const struct deny *denied;
	struct request *requests;

	if (!deny_find(k->options.docs.store, &v->cid, mem, &denied, err))
		return false;
	v->n_requests = requests_fold(seen->stored.facts, seen->stored.n_facts, mem, &requests);
	v->requests = arena_new_array(mem, struct offsite_request, v->n_requests);
	for (size_t i = 0; i < v->n_requests; i++) {
		struct offsite_request *r = &v->requests[i];

		*r = describe(&requests[i], &seen->stored);
		if (denied)
			r->bar = OFFSITE_DENIED;
		else if (!zone_allowed(requests[i].revision->zones, slice_str(k->options.zone)))
			r->bar = OFFSITE_OTHER_ZONE;
		if (!r->is_open || r->bar != OFFSITE_WAITING || !depends_on_owner(&v->record, r))
			continue;
		if (!slice_eq(owner.name, requests[i].create->owner) &&
		    !read_owner(k, requests[i].create->owner, &owner, err))
			return false;
		r->bar = owner.is_on ? OFFSITE_WAITING : OFFSITE_LEFT_OUT;
		r->is_over_limit = owner.is_over_limit;
	}
	return true;
}

static bool find_overdue(struct keeper *k, const struct holds *holds, struct offsite_view *v,
			 struct arena *mem, struct err *err)
{
	for (struct offsite_request *r = v->requests; r && r < v->requests + v->n_requests; r++) {
		const struct offsite_pin *pin =
			offsite_record_pin(&v->record, &r->request->create->request_id);

		if (r->is_open || !pin || pin->ended_at != 0)
			continue;
		if (!overdue_has_ended(k->options.docs.store, r->request, holds, v->now_us, mem,
				       &r->is_overdue, err))
			return false;
	}
	return true;
}

bool keeper_inspect(struct keeper *k, const struct cid *cid, struct arena *mem,
		    struct inspection *out, struct err *err)
{
	const struct documents *docs = &k->options.docs;
	struct offsite_view *v = &out->view;
	struct holds holds;
	bool is_listed;

	*out = (struct inspection){
		.view = { .cid = *cid, .now_us = keeper_wall_us(k), .keep_us = k->options.keep_us }
	};
	if (!recovery_read(docs, mem, &holds, err) ||
	    !offsite_record_read(docs, cid, mem, &v->record, err))
		return false;
	if (!store_view(docs->store, cid_slice(cid), mem, &out->stored, err) ||
	    !read_requests(k, out, mem, err) || !find_overdue(k, &holds, v, mem, err))
		return false;
	v->trusts_clock = !holds_need_clock_confirmed(&holds, v->now_us);
	v->may_delete = holds_reason(&holds, WORK_RETENTION, v->now_us) == NOT_HELD;
	pthread_mutex_lock(&k->lock);
	v->only_reads = *k->other_writer != '\0';
	v->delays_deletions = keeper_deletion_hold(k) != NULL;
	pthread_mutex_unlock(&k->lock);
	out->plan = offsite_plan(v, mem);
	pthread_mutex_lock(&k->lock);
	k->has_delayed_deletions |= out->plan.has_delayed_deletion;
	out->stamp = keeper_stamp(k->place, holds.epoch);
	is_listed = k->status.listed_stamp == out->stamp;
	pthread_mutex_unlock(&k->lock);
	if (v->record.files != FILES_NONE || v->record.n_pins > 0)
		out->needs_survey = v->record.stamp != out->stamp;
	else
		out->needs_survey = !is_listed && out->plan.changes_record;
	return true;
}
