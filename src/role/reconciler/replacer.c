#include "role/reconciler/replacer.h"

#include "base/alloc.h"

struct replacer {
	struct unplaced *unplaced;
	struct replanner *replanner;
	size_t batch_max;
	int64_t refresh_us;
	bool wanted;      /* a pass is to begin */
	int64_t again_at; /* mono; and another one then; 0: none */
	struct arena *mem;
	struct unplaced_seen left; /* of the running pass, in mem */
};

struct replacer *replacer_new(struct unplaced *unplaced, struct replanner *replanner,
			      size_t batch_max, int64_t refresh_us)
{
	struct replacer *r = xcalloc(1, sizeof(*r));

	*r = (struct replacer){ unplaced, replanner, batch_max, refresh_us, .mem = arena_new() };
	return r;
}

void replacer_free(struct replacer *r)
{
	if (r)
		arena_free(r->mem);
	xfree(r);
}

void replacer_start(struct replacer *r, int64_t mono_us)
{
	r->wanted = r->unplaced != NULL;
	r->again_at = r->unplaced ? mono_us + r->refresh_us : 0;
}

bool replacer_is_busy(const struct replacer *r)
{
	return r->left.n > 0;
}

bool replacer_step(struct replacer *r, int64_t mono_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct replan_item *items;
	size_t n;

	if (r->left.n == 0 && (r->wanted || (r->again_at > 0 && mono_us > r->again_at))) {
		r->again_at = r->wanted ? r->again_at : 0;
		r->wanted = false;
		arena_reset(r->mem);
		r->left = unplaced_read(r->unplaced, UNPLACED_MAX, r->mem);
		replanner_forget_peers(r->replanner);
	}
	n = r->left.n < r->batch_max ? r->left.n : r->batch_max;
	if (n == 0)
		return true;
	mem = arena_new();
	items = arena_new_array(mem, struct replan_item, n);
	for (size_t i = 0; i < n; i++)
		items[i].cid = r->left.at[i].cid;
	if (!replan(r->replanner, items, n, err))
		return false;
	r->left.at += n;
	r->left.n -= n;
	return true;
}
