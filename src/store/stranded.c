#include "store/stranded.h"

static bool is_whole_elsewhere(const struct copy *c, const struct request *r,
			       struct peer_zones zones)
{
	const struct peer_zone where = peer_zone(zones, c->peer_no);

	if (request_allows(r, &where) || c->mode < r->create->mode)
		return false;
	if (copy_is_lost(c) || copy_is_damaged(c))
		return false;
	return c->desired ? copy_state(c) == COPY_PINNED : copy_is_survivor(c);
}

/* Whether another request pays for all that `r` needs of it. */
static bool serves_another(const struct folded_view *f, const struct copy *c,
			   const struct request *r, struct peer_zones zones)
{
	const struct peer_zone where = peer_zone(zones, c->peer_no);

	for (size_t i = 0; i < f->n_requests; i++) {
		const struct request *other = &f->requests[i];

		if (!request_has_row(other) || other->create->mode < r->create->mode)
			continue;
		if (request_allows(other, &where))
			return true;
	}
	return false;
}

struct stranded stranded_of(const struct folded_view *f, const struct request *r,
			    struct peer_zones zones, unsigned pinned)
{
	const unsigned least = r->revision->rf_min > 1 ? (unsigned)r->revision->rf_min : 1;
	struct stranded s = { 0 };

	for (size_t i = 0; i < f->view->n_copies && pinned + s.copies < least; i++) {
		const struct copy *c = &f->view->copies[i];

		if (!is_whole_elsewhere(c, r, zones) || serves_another(f, c, r, zones))
			continue;
		s.copies++;
		if (request_charged_size(r, c) > s.size)
			s.size = request_charged_size(r, c);
	}
	return s;
}

bool stranded_any(const struct cid_view *view, const struct request *r, struct peer_zones zones)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct folded_view folded;
	bool possible = false;
	unsigned pinned;

	for (size_t i = 0; i < view->n_copies; i++)
		possible |= is_whole_elsewhere(&view->copies[i], r, zones);
	if (!possible || view->n_facts == 0)
		return false;
	mem = arena_new();
	folded = view_fold(view, 0, mem);
	pinned = request_copies(r, view->copies, view->n_copies, zones, 0).pinned;
	return stranded_of(&folded, r, zones, pinned).copies > 0;
}
