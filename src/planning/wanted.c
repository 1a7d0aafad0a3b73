#include "planning/wanted.h"

#include "model/lost_found.h"
#include "model/origin_url.h"
#include "service/adoption.h"

/* How many replacements of replacements are followed, none of which was pinned.  Behind that
 * nothing is known, and the copies stay. */
#define CHAIN_MAX 16

struct folded {
	const struct cid_view *view;
	struct request *requests;
	size_t n;
};

static const struct request *find(const struct folded *in, struct slice owner, struct ulid id)
{
	for (size_t i = 0; i < in->n; i++)
		if (ulid_cmp(&in->requests[i].create->request_id, &id) == 0 &&
		    slice_eq(in->requests[i].create->owner, owner))
			return &in->requests[i];
	return NULL;
}

/* Was `r`, which was replaced too, pinned before it went?  It is now, and is what is kept until the
 * next one is there; or its copies were given up since, as no longer needed. */
static bool took_over(const struct request *r, const struct cid_view *view, struct peer_zones zones,
		      int64_t now_us)
{
	enum pin_status status = request_status(r, view->copies, view->n_copies, zones, now_us, 0);
	bool desired = false, given_up = false;

	for (size_t i = 0; i < view->n_copies; i++) {
		desired |= view->copies[i].desired;
		given_up |= view->copies[i].gen > r->end->rev;
	}
	return status == STATUS_PINNED || status == STATUS_EXPIRING || (given_up && !desired);
}

/* Is the request that replaced `r`, one of `own`, there yet?  An owner's rows are of live requests
 * only: of one that has none the facts say whether it has ended, or was replaced in turn. */
static bool look_up(struct store *store, const struct folded *own, const struct request *r,
		    int64_t now_us, struct arena *mem, struct replacement *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *others = arena_new();
	const struct slice owner = r->create->owner;
	struct ulid id = r->end->replaced_by;
	struct slice cid = r->end->heir_cid;

	*out = (struct replacement){ .known = true, .ended = true };
	for (unsigned i = 0; i < CHAIN_MAX; i++) {
		struct folded in = *own;
		const struct owner_pin *row;
		const struct request *heir;
		struct cid_view view;

		if (!store_find(store, owner, id, mem, &row, err))
			return false;
		if (row)
			*out = (struct replacement){ .known = true,
						     .status = (enum pin_status)row->status };
		if (row || cid.len == 0)
			return true;
		if (!slice_eq(cid, own->view->cid)) {
			arena_reset(others);
			if (!store_view(store, cid, others, &view, err))
				return false;
			in.view = &view;
			in.n = requests_fold(view.facts, view.n_facts, others, &in.requests);
		}
		heir = find(&in, owner, id);
		out->known = !heir || heir->life != REQUEST_LIVE; /* else its row is yet to come */
		if (!heir || heir->life != REQUEST_REPLACED)
			return true;
		if (heir->retention == RETENTION_RELEASED ||
		    took_over(heir, in.view, store_zones(store, others), now_us))
			return true;
		id = heir->end->replaced_by;
		cid = arena_copy(mem, heir->end->heir_cid);
	}
	out->known = false;
	return true;
}

bool row_at_fault(const struct err *err)
{
	return store_unreadable(err) || err->code == ERR_INVALID || err->code == ERR_INTERNAL;
}

static void sooner(int64_t *at, int64_t candidate)
{
	if (candidate > 0 && (*at == 0 || candidate < *at))
		*at = candidate;
}

static int64_t next_look(const struct request *r, int64_t now_us)
{
	const int64_t waited_us = now_us - (int64_t)r->end->rev;

	if (waited_us < -REPLACEMENT_LOOK_US || waited_us > REPLACEMENT_LOOK_US)
		return now_us + REPLACEMENT_LOOK_US;
	return now_us +
	       (waited_us > REPLACEMENT_FIRST_LOOK_US ? waited_us : REPLACEMENT_FIRST_LOOK_US);
}

bool wanted_requests(struct store *store, const struct cid_view *view, int64_t now_us,
		     struct arena *mem, struct wanted_request **out, size_t *n,
		     int64_t *pending_until, struct err *err)
{
	struct folded own = { .view = view };
	int64_t pending = 0;

	own.n = requests_fold(view->facts, view->n_facts, mem, &own.requests);
	*out = arena_new_array(mem, struct wanted_request, own.n);
	*n = 0;
	for (size_t i = 0; i < own.n; i++) {
		const struct request *r = &own.requests[i];
		struct replacement replacement = { 0 };
		bool wanted;

		if (r->life == REQUEST_REPLACED && r->retention != RETENTION_RELEASED &&
		    !look_up(store, &own, r, now_us, mem, &replacement, err))
			return false;
		wanted = request_wanted(r, &replacement);
		(*out)[(*n)++] = (struct wanted_request){ .request = r, .wanted = wanted };
		if (r->life == REQUEST_REPLACED && wanted)
			sooner(&pending, next_look(r, now_us));
	}
	if (pending_until)
		*pending_until = pending;
	return true;
}

static void add_origins(const struct request *r, struct slice_list *out)
{
	const struct slice_list origins = request_origins(r), *from = &origins;

	for (size_t k = 0; k < from->n && out->n < PIN_ORIGINS_MAX; k++) {
		size_t seen = 0;

		while (seen < out->n && !slice_eq(out->at[seen], from->at[k]))
			seen++;
		if (seen == out->n && !origin_is_url(from->at[k]))
			out->at[out->n++] = from->at[k];
	}
}

/* The owner of the request that has ended last, or nobody. */
static struct slice last_remover(const struct request *requests, size_t n)
{
	const struct fact *last = NULL;

	for (size_t i = 0; i < n; i++)
		if (requests[i].end && (!last || requests[i].end->rev > last->rev))
			last = requests[i].end;
	return last ? last->owner : (struct slice){ 0 };
}

/* A fetch uses the turns of one owner, and leaves its blocks to that owner.  The highest rank is chosen. */
static unsigned owner_rank(const struct request *r, const struct copy *copy)
{
	if (request_is_entry(r))
		return 1;
	return r->create->mode >= copy->mode ? 3 : 2;
}

struct bus_msg assignment(const struct copy *copy, struct slice cid, const struct request *requests,
			  size_t n, struct arena *mem)
{
	struct bus_msg msg = {
		.topic = BUS_PIN_ASSIGN, .cid = cid, .peer_no = copy->peer_no, .copy = *copy
	};
	unsigned best = 0;

	if (!copy->desired && copy->reason == REASON_ENDED)
		msg.owner = last_remover(requests, n);
	if (!copy->desired)
		return msg;
	msg.origins.at = arena_new_array(mem, struct slice, PIN_ORIGINS_MAX);
	for (size_t i = 0; i < n; i++) {
		if (requests[i].life == REQUEST_ENDED ||
		    requests[i].retention == RETENTION_RELEASED)
			continue;
		add_origins(&requests[i], &msg.origins);
		msg.read_first |= slice_eq_str(requests[i].create->reason, CREATE_READ_FIRST);
		msg.root_first |= requests[i].create->mode < copy->mode;
		msg.is_migrated |= adoption_takes_pins(&requests[i], mem);
		if (requests[i].create->created_at > msg.asked_at)
			msg.asked_at = requests[i].create->created_at;
		if (owner_rank(&requests[i], copy) > best) {
			best = owner_rank(&requests[i], copy);
			msg.owner = requests[i].create->owner;
		}
	}
	return msg;
}
