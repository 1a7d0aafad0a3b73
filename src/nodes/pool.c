#include "nodes/pool.h"

#include <assert.h>
#include <limits.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "reconcile/weights.h"

#define RECENT_REPORT_US (20 * US_PER_S) /* above the default of worker.report */
#define ARRIVAL_US       (2 * US_PER_S)
#define ARRIVAL_POLL_US  (50 * US_PER_MS)
#define ROOMY_TIMES \
	16 /* as much free space as an upload needs; several may come before a measurement */

struct node_pool {
	struct nodes *nodes;
	struct store *store;
	struct clock *clock;
	struct slots *uploads, *lookups;
};

struct node_pool *node_pool_new(struct nodes *nodes, struct store *store, struct clock *clock,
				struct slot_limits uploads)
{
	const struct slot_limits lookups = { .held = NODE_LOOKUPS_MAX, .held_per_owner = 3 };
	struct node_pool *pool = xmalloc(sizeof(*pool));

	*pool = (struct node_pool){ .nodes = nodes,
				    .store = store,
				    .clock = clock,
				    .uploads = slots_new(uploads),
				    .lookups = slots_new(lookups) };
	return pool;
}

void node_pool_free(struct node_pool *pool)
{
	if (!pool)
		return;
	slots_free(pool->uploads);
	slots_free(pool->lookups);
	xfree(pool);
}

struct slots *node_pool_uploads(struct node_pool *pool)
{
	return pool->uploads;
}

static bool qualifies(const struct peer_row *peer, const struct node_needs *needs)
{
	for (size_t i = 0; i < needs->tags.n; i++) {
		if (!slice_list_has(peer->tags, needs->tags.at[i]))
			return false;
	}
	return peer->wish == PEER_ACTIVE &&
	       (peer->measured_at == 0 || peer->free_bytes >= needs->bytes) &&
	       (needs->zones.n == 0 || slice_list_has(needs->zones, peer->zone));
}

/* Lower is better.  An upload cannot move to another node, so only one that surely fits goes by the nodes' fill. */
static unsigned fill_rank(const struct peer_row *peer, const struct node_needs *needs)
{
	if (!needs->is_exact || peer->free_bytes / ROOMY_TIMES < needs->bytes)
		return UINT_MAX;
	if (peer->free_bytes >= peer->capacity_bytes)
		return 0;
	return (unsigned)((1 - (double)peer->free_bytes / (double)peer->capacity_bytes) /
			  FILL_STEP);
}

static bool is_better(const struct peer_row *a, const struct peer_row *b,
		      const struct node_needs *needs)
{
	bool preferred = slice_list_has(needs->preferred, a->peer_id);

	if (preferred != slice_list_has(needs->preferred, b->peer_id))
		return preferred;
	if (fill_rank(a, needs) != fill_rank(b, needs))
		return fill_rank(a, needs) < fill_rank(b, needs);
	return a->free_bytes > b->free_bytes;
}

static bool is_faulty(const struct node_pool *pool, const struct peer_row *peer)
{
	struct worker_node node;

	return nodes_get(pool->nodes, peer->peer_no, &node) && node.is_faulty;
}

static bool borrow(const struct node_pool *pool, const struct peer_row *peer,
		   const struct node_needs *needs, struct node_loan *loan)
{
	*loan = (struct node_loan){ .link = nodes_open_link(pool->nodes, peer->peer_no, NODE_HOLD,
							    needs->bytes),
				    .peer_id = peer->peer_id,
				    .peer_no = peer->peer_no,
				    .peer = peer };
	return loan->link != NULL;
}

/* Tries the best peer first, because holding the node of a remote worker costs a round trip. */
static void borrow_best(const struct node_pool *pool, struct node_loan *loan,
			const struct node_needs *needs, const struct peer_row *peers, size_t n,
			bool faulty, struct arena *mem)
{
	bool *tried = arena_new_array(mem, bool, n);

	while (!loan->link) {
		const struct peer_row *best = NULL;

		for (size_t i = 0; i < n; i++)
			if (!tried[i] && qualifies(&peers[i], needs) &&
			    (!best || is_better(&peers[i], best, needs)))
				best = &peers[i];
		if (!best)
			return;
		tried[best - peers] = true;
		if ((is_faulty(pool, best) || best->peer_no == needs->avoided) == faulty)
			(void)borrow(pool, best, needs, loan);
	}
}

/* The store can show a node as up before its worker's state has reached this server. */
static bool expects_node(const struct node_pool *pool, const struct node_needs *needs,
			 const struct peer_row *peers, size_t n)
{
	const int64_t since = clock_wall_us(pool->clock) - RECENT_REPORT_US;

	for (size_t i = 0; pool->nodes && i < n; i++) {
		const struct peer_row *peer = &peers[i];
		struct worker_node node;

		if (!qualifies(peer, needs) || peer->last_seen <= since ||
		    peer->down_reason.len > 0)
			continue;
		if (!nodes_get(pool->nodes, peer->peer_no, &node) ||
		    (node.gc == GC_NONE && !node.cannot_write))
			return true;
	}
	return false;
}

static void borrow_or_wait(struct node_pool *pool, struct node_loan *loan,
			   const struct node_needs *needs, const struct peer_row *peers, size_t n,
			   struct arena *mem)
{
	const int64_t until = clock_mono_us(pool->clock) + ARRIVAL_US;

	for (int64_t slept = 0; slept < ARRIVAL_US; slept += ARRIVAL_POLL_US) {
		borrow_best(pool, loan, needs, peers, n, false, mem);
		/* The command that fails on such a node may not be needed. */
		borrow_best(pool, loan, needs, peers, n, true, mem);
		if (loan->link || clock_mono_us(pool->clock) >= until ||
		    !expects_node(pool, needs, peers, n))
			return;
		usleep(ARRIVAL_POLL_US);
	}
}

static bool are_all_down(struct nodes *nodes)
{
	struct worker_node node;

	for (unsigned i = 0; nodes_at(nodes, i, &node); i++)
		if (node.state == NODE_UP)
			return false;
	return true;
}

/* Just after a start, a node may not have been asked yet, or its first report may be on its way. */
static bool has_never_had_node(struct nodes *nodes, const struct peer_row *peers, size_t n)
{
	struct worker_node node;

	for (size_t i = 0; i < n; i++)
		if (peers[i].last_seen > 0)
			return false;
	for (unsigned i = 0; nodes_at(nodes, i, &node); i++)
		if (node.state == NODE_UNKNOWN || node.state == NODE_UP)
			return false;
	return true;
}

static bool may_be_further(const struct node_pool *pool, const struct peer_row *peer)
{
	struct worker_node node;

	return nodes_get(pool->nodes, peer->peer_no, &node) && node.state == NODE_UP &&
	       !node.is_faulty;
}

/* The CID is not known yet, so a random number takes the place of its hash. */
static struct place_result place_further(const struct node_pool *pool,
					 const struct node_needs *needs,
					 struct further_needs further, const struct peer_row *first,
					 const struct peer_row *peers, size_t n, struct arena *mem)
{
	struct place_peer *places = arena_new_array(mem, struct place_peer, n);
	struct place_held *held = arena_new_array(mem, struct place_held, n);
	struct place_ask ask = { .replicas = (int32_t)further.n + 1,
				 .wished = further.allocations,
				 .size = needs->bytes,
				 .keep_free_bytes = further.keep_free_bytes,
				 .held = held,
				 .predecessor_nodes = needs->preferred };
	struct rand rand;

	for (size_t i = 0; i < n; i++) {
		const struct peer_row *p = &peers[i];
		const bool is_usable =
			p == first || (qualifies(p, needs) && may_be_further(pool, p));

		places[i] = (struct place_peer){ .peer_no = (uint32_t)i,
						 .peer_id = p->peer_id,
						 .zone = p->zone,
						 .health = is_usable ? HEALTH_UP : HEALTH_DEAD,
						 .free_bytes = p->free_bytes,
						 .capacity_bytes = p->capacity_bytes };
	}
	weights_set(places, n, mem);
	held[first - peers].hold = HOLD_PINNED;
	rand_init_system(&rand);
	ask.seed = rand_u64(&rand);
	return placement_choose(&ask, places, n, mem);
}

bool node_pool_borrow(struct node_pool *pool, const struct node_needs *needs, struct arena *mem,
		      struct node_loan *out, struct err *err)
{
	size_t n;

	return node_pool_borrow_several(pool, needs, (struct further_needs){ 0 }, mem, out, &n,
					err);
}

bool node_pool_borrow_several(struct node_pool *pool, const struct node_needs *needs,
			      struct further_needs further, struct arena *mem,
			      struct node_loan *out, size_t *n_loans, struct err *err)
{
	struct place_result chosen = { 0 }; /* indexes of `peers` */
	struct peer_row *peers;
	size_t n;

	*out = (struct node_loan){ 0 };
	*n_loans = 0;
	if (!store_peers(pool->store, mem, &peers, &n, err))
		return false;
	borrow_or_wait(pool, out, needs, peers, n, mem);
	*n_loans = out->link != NULL;
	if (out->link && further.n > 0)
		chosen = place_further(pool, needs, further, out->peer, peers, n, mem);
	assert(chosen.n == 0 || &peers[chosen.peers[0]] == out->peer);
	for (size_t i = 1; i < chosen.n; i++)
		*n_loans += borrow(pool, &peers[chosen.peers[i]], needs, &out[*n_loans]);
	if (out->link)
		return true;
	out->never_had_node = has_never_had_node(pool->nodes, peers, n);
	out->all_are_down = !out->never_had_node && are_all_down(pool->nodes);
	if (out->never_had_node)
		out->refusal =
			"No Kubo node has ever answered. Start one with `ipfs daemon --init`, "
			"and name it with --kubo URL or `pinfold node add URL`. `pinfold node "
			"ls` shows why a named node does not answer.";
	else
		out->refusal =
			"no Kubo node is available: it must be up, active and writable, have "
			"enough free "
			"space, match the zones and node tags, and not be collecting garbage";
	return true;
}

bool node_pool_take(struct node_pool *pool, struct slice owner, const struct node_needs *needs,
		    struct arena *mem, struct node_loan *out, struct err *err)
{
	if (!node_pool_borrow(pool, needs, mem, out, err))
		return false;
	if (!out->link)
		return true;
	out->slots = pool->lookups;
	out->slot.owner = owner;
	if (slots_ask(out->slots, &out->slot) != SLOT_HELD) {
		node_loan_return(out);
		out->refusal = "too many concurrent path lookups; retry shortly";
	}
	return true;
}

void node_pool_check_copy(struct node_pool *pool, const struct node_loan *loan,
			  const struct cid *cid, struct slice owner)
{
	(void)nodes_verify(pool->nodes, loan->peer_no,
			   &(struct verify_order){ .cid = cid_slice(cid), .owner = owner });
}

void node_loan_return(struct node_loan *loan)
{
	node_link_free(TAKE(loan->link));
	if (loan->slots)
		slots_release(TAKE(loan->slots), &loan->slot);
}
