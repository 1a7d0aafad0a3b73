#include "reconcile/shortlist.h"

#include <math.h>
#include <stdlib.h>

#define FEW_PEERS 8  /* a shortlist would save nothing */
#define SCORED    48 /* peers that are added by their score, on average */

static int compare_zones(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

size_t shortlist_count_zones(const struct place_peer *peers, size_t n, struct arena *mem)
{
	struct slice *zones = arena_new_array(mem, struct slice, n);
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		zones[i] = peers[i].zone;
	if (n > 1)
		qsort(zones, n, sizeof(*zones), compare_zones);
	for (size_t i = 0; i < n; i++)
		count += i == 0 || !slice_eq(zones[i - 1], zones[i]);
	return count;
}

/* The index of the peer that has the first copy from number *copy on; n_peers if there is none. */
static size_t next_holder(const struct reconcile_view *v, size_t *copy)
{
	while (*copy < v->n_copies) {
		const uint32_t peer_no = v->copies[(*copy)++].peer_no;
		size_t low = 0, high = v->n_peers;

		while (low < high) {
			size_t middle = low + (high - low) / 2;

			if (v->peers[middle].peer_no < peer_no)
				low = middle + 1;
			else
				high = middle;
		}
		if (low < v->n_peers && v->peers[low].peer_no == peer_no)
			return low;
	}
	return v->n_peers;
}

static size_t next_scored(const struct reconcile_view *v, double score, size_t from)
{
	return isinf(score) ? v->n_peers
			    : place_next_above(v->seed, score, v->peers, from, v->n_peers);
}

/* The view with the peers that have a copy or a score above others.score. */
static struct reconcile_view shortlist(const struct reconcile_view *v, struct place_others others,
				       struct arena *mem)
{
	struct reconcile_view few = *v;
	struct place_peer *peers = NULL;
	size_t copy = 0, cap = 0;
	size_t holder = next_holder(v, &copy), scored = next_scored(v, others.score, 0);

	few.n_peers = 0;
	while (holder < v->n_peers || scored < v->n_peers) {
		const size_t at = holder < scored ? holder : scored;

		peers = arena_grow(mem, peers, few.n_peers, &cap, sizeof(*peers));
		peers[few.n_peers++] = v->peers[at];
		if (holder == at)
			holder = next_holder(v, &copy);
		if (scored == at)
			scored = next_scored(v, others.score, at + 1);
	}
	few.peers = peers;
	few.others = others;
	return few;
}

static bool plans_with(const struct reconcile_view *view, struct place_others others,
		       const struct reconcile_policy *policy, struct arena *mem,
		       struct reconcile_plan *out)
{
	const struct reconcile_view few = shortlist(view, others, mem);

	*out = reconcile_step(&few, policy, mem);
	return !out->uncertain;
}

struct reconcile_plan shortlist_step(const struct reconcile_view *view, size_t n_zones,
				     const struct reconcile_policy *policy, struct arena *mem)
{
	const size_t n = view->n_peers;
	struct place_others others = { .exist = true, .score = INFINITY, .n_zones = n_zones };
	struct reconcile_plan plan;
	bool done = n > FEW_PEERS && plans_with(view, others, policy, mem, &plan);

	if (!done && n > 2 * SCORED) {
		others.score = (double)n / SCORED; /* the mean weight is 1 */
		done = plans_with(view, others, policy, mem, &plan);
	}
	if (!done)
		plan = reconcile_step(view, policy, mem);
	plan.refusals = NULL;
	return plan;
}
