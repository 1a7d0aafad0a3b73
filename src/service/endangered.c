#include "service/endangered.h"

#include <stdlib.h>

#define BUDGET_DOWN    8000 /* copies on nodes that are not up */
#define BUDGET_OPEN    4000 /* unsettled copies on the others */
#define NODE_SHARE_MIN 16   /* what a node gets when the budget is spent */
#define VIEWS_AT_ONCE  256

const char *danger_name(enum danger danger)
{
	static const char *const names[] = { "lost", "unavailable", "damaged", "none" };

	return names[danger];
}

enum danger danger_of(const struct request *request, const struct cid_view *view,
		      struct node_list nodes)
{
	bool whole = false, available = false, lost = false, damaged = false;

	for (const struct copy *c = view->copies; c < view->copies + view->n_copies; c++) {
		const struct peer_row *node = node_list_find(nodes, c->peer_no);

		lost |= copy_is_lost(c);
		damaged |= copy_is_damaged(c);
		if (!copy_is_whole_for(c, request))
			continue;
		whole = true;
		available |= node && node_list_is_up(node, nodes);
	}
	if (!whole)
		return lost || damaged ? DANGER_LOST : DANGER_NONE;
	if (!available)
		return DANGER_UNAVAILABLE;
	return damaged ? DANGER_DAMAGED : DANGER_NONE;
}

struct suspects {
	struct arena *mem;
	struct slice *cids;
	size_t n, cap;
	size_t down_left, open_left;
	bool complete;
};

static void add_suspect(struct suspects *s, struct slice cid)
{
	s->cids = arena_grow(s->mem, s->cids, s->n, &s->cap, sizeof(*s->cids));
	s->cids[s->n++] = cid;
}

/* A node gets half of the remaining budget, so that one long queue does not hide the others. */
static bool add_suspects_of(struct store *store, uint32_t peer_no, bool is_up, struct suspects *s,
			    struct err *err)
{
	size_t *left = is_up ? &s->open_left : &s->down_left, n;
	const size_t limit = *left / 2 > NODE_SHARE_MIN ? *left / 2 : NODE_SHARE_MIN;
	const struct slice first = { 0 };
	struct peer_open *open;
	struct peer_pin *all;

	if (is_up ? !store_open_copies(store, peer_no, first, limit, s->mem, &open, &n, err)
		  : !store_peer_pins(store, peer_no, 0, PEER_PIN_BUCKETS - 1, first, limit, s->mem,
				     &all, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		add_suspect(s, is_up ? open[i].cid : all[i].cid);
	*left -= n < *left ? n : *left;
	s->complete &= n < limit;
	return true;
}

static int compare_cids(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

static void drop_duplicates(struct suspects *s)
{
	size_t kept = 0;

	if (s->n > 1)
		qsort(s->cids, s->n, sizeof(*s->cids), compare_cids);
	for (size_t i = 0; i < s->n; i++)
		if (kept == 0 || !slice_eq(s->cids[i], s->cids[kept - 1]))
			s->cids[kept++] = s->cids[i];
	s->n = kept;
}

static void count_requests(const struct cid_view *view, struct node_list nodes, struct arena *mem,
			   struct endangered *out)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, scratch, &requests);

	for (const struct request *r = requests; r < requests + n; r++) {
		const enum danger danger =
			r->life == REQUEST_LIVE ? danger_of(r, view, nodes) : DANGER_NONE;

		if (danger == DANGER_NONE || out->counts[danger]++ >= ENDANGERED_SHOWN)
			continue;
		out->shown[danger][out->counts[danger] - 1] = (struct endangered_pin){
			r->create->request_id, arena_copy(mem, r->create->owner),
			arena_copy(mem, r->revision->name), arena_copy(mem, view->cid),
			(char)r->create->cid_base
		};
	}
}

bool endangered_find(struct store *store, struct node_list nodes, struct arena *mem,
		     struct endangered *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *lists = arena_new();
	struct suspects s = {
		.mem = lists, .down_left = BUDGET_DOWN, .open_left = BUDGET_OPEN, .complete = true
	};

	for (const struct peer_row *node = nodes.rows; node < nodes.rows + nodes.n; node++)
		if (!add_suspects_of(store, node->peer_no, node_list_is_up(node, nodes), &s, err))
			return false;
	drop_duplicates(&s);
	*out = (struct endangered){ .complete = s.complete };
	for (size_t at = 0; at < s.n; at += VIEWS_AT_ONCE) {
		CLEANUP(arena_free) struct arena *batch = arena_new();
		const size_t n = s.n - at < VIEWS_AT_ONCE ? s.n - at : VIEWS_AT_ONCE;
		struct cid_view *views = arena_new_array(batch, struct cid_view, n);

		if (!store_views(store, s.cids + at, n, batch, views, err))
			return false;
		for (size_t i = 0; i < n; i++)
			count_requests(&views[i], nodes, mem, out);
	}
	return true;
}
