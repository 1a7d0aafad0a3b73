#include "store/fallback.h"

#include <limits.h>

/* Whether a pin in `mode` keeps all that `r` asks for. */
static bool covers(uint8_t mode, const struct request *r)
{
	return mode >= r->create->mode || cid_is_raw(r->create->cid);
}

/* Whether request_copies() counts it. */
static bool is_own(const struct copy *c, const struct request *r, struct peer_zones zones)
{
	const struct peer_zone where = peer_zone(zones, c->peer_no);
	const struct copy_use use = request_use(r, c);

	return (use.counts || use.is_spare) && request_allows(r, &where);
}

static bool is_fallback(const struct copy *c, const struct request *r, struct peer_zones zones)
{
	return request_use(r, c).is_charged && !is_own(c, r, zones);
}

static unsigned most_copies(const struct request *r)
{
	return r->revision->rf_max == REPLICAS_EVERYWHERE ? UINT_MAX
							  : (unsigned)r->revision->rf_max;
}

/* How many of the copies that `r` does not allow are charged to `other`, at most. */
static unsigned paid_by(const struct cid_view *view, const struct request *other,
			const struct request *r, struct peer_zones zones)
{
	unsigned n = 0;

	if (!request_has_row(other) || !covers(other->create->mode, r))
		return 0;
	for (size_t i = 0; i < view->n_copies && n < most_copies(other); i++)
		n += is_fallback(&view->copies[i], r, zones) &&
		     is_own(&view->copies[i], other, zones);
	return n;
}

static bool has_all_copies(const struct request *r, struct request_copies own)
{
	if (r->revision->rf_max == REPLICAS_EVERYWHERE)
		return own.pinned > 0 && own.pinned >= own.desired;
	return own.pinned >= most_copies(r);
}

struct fallback fallback_of(const struct folded_view *f, const struct request *r,
			    struct peer_zones zones, struct request_copies own)
{
	struct fallback s = { 0 };

	for (size_t i = 0; i < f->view->n_copies && !has_all_copies(r, own); i++) {
		const struct copy *c = &f->view->copies[i];

		if (!is_fallback(c, r, zones))
			continue;
		s.copies++;
		if (request_use(r, c).size > s.size)
			s.size = request_use(r, c).size;
	}
	for (size_t i = 0; i < f->n_requests && s.copies > 0; i++) {
		const unsigned paid = paid_by(f->view, &f->requests[i], r, zones);

		s.copies -= paid < s.copies ? paid : s.copies;
	}
	if (s.copies > 0 && s.copies > most_copies(r) - own.pinned)
		s.copies = most_copies(r) - own.pinned;
	return s.copies > 0 ? s : (struct fallback){ 0 };
}

bool fallback_is_needed(const struct cid_view *view, const struct request *r,
			struct peer_zones zones)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct folded_view folded;
	bool possible = false;
	struct request_copies own;

	for (size_t i = 0; i < view->n_copies; i++)
		possible |= is_fallback(&view->copies[i], r, zones);
	if (!possible || view->n_facts == 0)
		return false;
	own = request_copies(r, view->copies, view->n_copies, zones, 0);
	if (own.pinned > 0 && (int32_t)own.pinned >= r->revision->rf_min)
		return false;
	mem = arena_new();
	folded = view_fold(view, 0, mem);
	return fallback_of(&folded, r, zones, own).copies > 0;
}
