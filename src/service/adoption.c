#include "service/adoption.h"

#include "model/cluster_pin.h"
#include "service/number_setting.h"

#define FINISHED SLICE_LIT("migration.finished")
#define BEGUN    SLICE_LIT("migration.begun")

bool adoption_finished(struct store *store, uint64_t *count, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting setting;

	if (!number_setting_read(store, FINISHED, mem, &setting, err))
		return false;
	*count = setting.n;
	return true;
}

bool adoption_migrations(struct store *store, struct migrations *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting begun;

	if (!number_setting_read(store, BEGUN, mem, &begun, err))
		return false;
	out->begun = begun.n;
	return adoption_finished(store, &out->finished, err);
}

bool adoption_begin(struct store *store, uint64_t finished, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting was;
	bool done;

	return number_setting_read(store, BEGUN, mem, &was, err) &&
	       (was.n > finished ||
		number_setting_swap(store, BEGUN, &was, finished + 1, &done, err));
}

/* Losing the compare-and-set means that a concurrent call has done the same. */
bool adoption_finish(struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting was;
	bool done;

	return number_setting_read(store, FINISHED, mem, &was, err) &&
	       number_setting_swap(store, FINISHED, &was, was.n + 1, &done, err) &&
	       store_sync(store, store_mark(store), err);
}

static struct pin_migration claim_of(const struct request *r, struct arena *mem)
{
	if (r->end && slice_eq_str(r->end->reason, ADOPTION_SUPERSEDED))
		return (struct pin_migration){ 0 };
	return cluster_pin_migration(r->create, mem);
}

struct claims {
	bool any, named, live;
	uint64_t owned_after; /* the latest of all */
};

/* A migration from one Kubo node takes that node's pins only. */
static bool applies_to(const struct pin_migration *claim, struct slice peer_id)
{
	const struct slice kubo = SLICE_LIT("kubo "), source = claim->source;

	return source.len < kubo.len || memcmp(source.ptr, kubo.ptr, kubo.len) != 0 ||
	       slice_eq(SLICE_OF(source.ptr + kubo.len, source.len - kubo.len), peer_id);
}

static struct claims claims_of(const struct cid_view *view, struct slice peer_id, struct slice name,
			       struct arena *mem)
{
	struct claims all = { 0 };
	struct request *requests;
	size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++) {
		struct pin_migration claim = claim_of(&requests[i], mem);

		all.live |= requests[i].life == REQUEST_LIVE;
		if (claim.owned_names.n == 0)
			continue;
		all.any = true;
		all.named |= slice_list_has(claim.owned_names, name) && applies_to(&claim, peer_id);
		if (claim.owned_after > all.owned_after)
			all.owned_after = claim.owned_after;
	}
	return all;
}

bool adoption_owns(const struct cid_view *view, struct slice peer_id, struct slice name,
		   struct arena *mem)
{
	return claims_of(view, peer_id, name, mem).named;
}

bool adoption_takes_pins(const struct request *request, struct arena *mem)
{
	return claim_of(request, mem).owned_names.n > 0;
}

bool adoption_is_pending(const struct cid_view *view, uint64_t finished, struct arena *mem)
{
	return claims_of(view, SLICE_LIT(""), SLICE_LIT(""), mem).owned_after > finished;
}

bool adoption_needs_request(const struct cid_view *view, const struct request *request,
			    struct arena *mem)
{
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].adopted && copy_status(&view->copies[i]).was_complete)
			return adoption_takes_pins(request, mem);
	return false;
}

bool adoption_kept_copies(struct store *store, struct slice cid, struct kept_copies *out,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct claims claims;
	struct cid_view view;
	uint64_t finished = 0;

	if (!store_view(store, cid, mem, &view, err))
		return false;
	claims = claims_of(&view, SLICE_LIT(""), SLICE_LIT(""), mem);
	if (claims.any && !adoption_finished(store, &finished, err))
		return false;
	*out = (struct kept_copies){ 0 };
	for (size_t i = 0; i < view.n_copies && !claims.live; i++) {
		if (claims.owned_after > finished)
			out->pending += copy_status(&view.copies[i]).holds != HOLDS_NOTHING;
		else if (!claims.any)
			out->foreign += view.copies[i].adopted;
	}
	return true;
}
