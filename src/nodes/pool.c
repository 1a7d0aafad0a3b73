#include "nodes/pool.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"

struct node_pool {
	struct nodes *nodes;
	struct store *store;
	pthread_mutex_t lock; /* of `loans` */
	struct node_loan *loans;
};

struct node_pool *node_pool_new(struct nodes *nodes, struct store *store)
{
	struct node_pool *pool = xmalloc(sizeof(*pool));

	*pool = (struct node_pool){ nodes, store };
	pthread_mutex_init(&pool->lock, NULL);
	return pool;
}

void node_pool_free(struct node_pool *pool)
{
	if (!pool)
		return;
	assert(!pool->loans);
	pthread_mutex_destroy(&pool->lock);
	xfree(pool);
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

static bool is_better(const struct peer_row *a, const struct peer_row *b,
		      const struct node_needs *needs)
{
	bool preferred = slice_list_has(needs->preferred, a->peer_id);

	if (preferred != slice_list_has(needs->preferred, b->peer_id))
		return preferred;
	return a->free_bytes > b->free_bytes;
}

/* Tries the best peer first, because holding the node of a remote worker costs a round trip. */
static void borrow_best(struct node_loan *loan, const struct node_needs *needs,
			const struct peer_row *peers, size_t n, struct arena *mem)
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
		loan->link = nodes_link(loan->pool->nodes, best->peer_no, NODE_HOLD);
		loan->peer_id = best->peer_id;
	}
}

/* Adds the loan to the list unless that would exceed a limit. */
static bool enlist(struct node_pool *pool, struct slice owner, struct node_loan *loan)
{
	unsigned all = 0, own = 0;

	pthread_mutex_lock(&pool->lock);
	for (const struct node_loan *other = pool->loans; other; other = other->next) {
		all++;
		own += slice_eq(other->owner, owner);
	}
	if (all < NODE_LOANS_MAX && own < NODE_LOANS_PER_OWNER) {
		*loan = (struct node_loan){ .pool = pool, .owner = owner, .next = pool->loans };
		pool->loans = loan;
	}
	pthread_mutex_unlock(&pool->lock);
	return loan->pool != NULL;
}

bool node_pool_take(struct node_pool *pool, struct slice owner, const struct node_needs *needs,
		    struct arena *mem, struct node_loan *out, struct err *err)
{
	struct peer_row *peers;
	size_t n;

	*out = (struct node_loan){ 0 };
	if (!store_peers(pool->store, mem, &peers, &n, err))
		return false;
	if (!enlist(pool, owner, out)) {
		out->refusal = "too many concurrent uploads and path lookups; retry shortly";
		return true;
	}
	borrow_best(out, needs, peers, n, mem);
	if (out->link)
		return true;
	node_loan_return(out);
	out->refusal = "no Kubo node is available: it must be up and active, have enough free "
		       "space, match the zones and node tags, and not be collecting garbage";
	return true;
}

void node_loan_return(struct node_loan *loan)
{
	struct node_pool *pool = TAKE(loan->pool);
	struct node_loan **link;

	if (!pool)
		return;
	node_link_free(TAKE(loan->link));
	pthread_mutex_lock(&pool->lock);
	for (link = &pool->loans; *link != loan; link = &(*link)->next)
		;
	*link = loan->next;
	pthread_mutex_unlock(&pool->lock);
}
