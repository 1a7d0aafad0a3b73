#include "store/damage_index.h"

#include <assert.h>

#include "store/shown.h"

static bool has_whole_copy(const struct cid_view *view, uint8_t mode)
{
	for (size_t i = 0; i < view->n_copies; i++)
		if (copy_use(&view->copies[i], (struct copy_need){ .mode = (enum pin_mode)mode })
			    .is_charged)
			return true;
	return false;
}

/* Whether a whole copy may serve one request and not another.  The view has no zones of nodes. */
static bool has_separate_requests(const struct folded_view *f)
{
	for (size_t i = 0; f->n_requests > 1 && i < f->n_requests; i++) {
		const struct request *r = &f->requests[i];

		if (request_has_row(r) && r->revision->zones.n + r->revision->peer_tags.n > 0)
			return true;
	}
	return false;
}

static bool puts_on_list(const struct folded_view *f, const struct copy *c, enum damage_index list)
{
	if (!c->desired)
		return false;
	if (list == INDEX_DAMAGED)
		return copy_is_damaged(c) || copy_status(c).health == COPY_UNCHECKED;
	if (!copy_is_lost(c) && !copy_is_damaged(c))
		return false;
	return !has_whole_copy(f->view, c->mode) || has_separate_requests(f);
}

bool derive_damage_row(const struct folded_view *view, enum damage_index list,
		       struct peer_open *out)
{
	assert(list < DAMAGE_INDEXES);
	*out = (struct peer_open){ .peer_no = damage_index_peer_no(list), .cid = view->view->cid };
	for (size_t i = 0; i < view->view->n_copies; i++)
		if (puts_on_list(view, &view->view->copies[i], list))
			return true;
	return false;
}

bool damage_may_be_listed(const struct cid_view *view)
{
	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *c = &view->copies[i];

		if (copy_is_lost(c) || copy_is_damaged(c) || copy_check(c) == CHECK_SKIPPED)
			return true;
	}
	return false;
}

bool store_damage_index(struct store *store, enum damage_index list, struct slice after,
			size_t limit, struct arena *mem, struct slice_list *out, struct err *err)
{
	struct peer_open *rows;

	if (!store_open_copies(store, damage_index_peer_no(list), after, limit, mem, &rows, &out->n,
			       err))
		return false;
	out->at = arena_new_array(mem, struct slice, out->n);
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = rows[i].cid;
	return true;
}

bool row_is_lost(const struct owner_pin *row, const struct cid_view *shown)
{
	for (size_t i = 0; row->copies == 0 && i < shown->n_copies; i++)
		if (row_use(row, &shown->copies[i]).is_lost || copy_is_damaged(&shown->copies[i]))
			return true;
	return false;
}

bool store_pin_is_lost(struct store *store, const struct owner_pin *row, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct peer_zones zones;
	struct cid_view view;

	*out = false;
	if (!row_may_be_lost(row))
		return true;
	mem = arena_new();
	if (!store_copies(store, row->cid, mem, &view, err))
		return false;
	zones = store_zones_of(store, view.copies, view.n_copies, mem);
	*out = row_is_lost(row, shown_view(row, &view, zones, mem));
	return true;
}
