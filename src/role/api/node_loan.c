#include "role/api/node_loan.h"

static bool qualifies(const struct peer_row *peer, const struct node_wish *wish)
{
	for (size_t i = 0; i < wish->tags.n; i++) {
		if (!slice_list_has(peer->tags, wish->tags.at[i]))
			return false;
	}
	return peer->wish == PEER_ACTIVE &&
	       (peer->measured_at == 0 || peer->free_bytes >= wish->bytes) &&
	       (wish->zones.n == 0 || slice_list_has(wish->zones, peer->zone));
}

static bool is_better(const struct peer_row *a, const struct peer_row *b,
		      const struct node_wish *wish)
{
	bool preferred = slice_list_has(wish->preferred, a->peer_id);

	if (preferred != slice_list_has(wish->preferred, b->peer_id))
		return preferred;
	return a->free_bytes > b->free_bytes;
}

static void borrow_best(struct call *c, const struct node_wish *wish, const struct peer_row *peers,
			size_t n, struct node_loan *out)
{
	const struct api_orders *orders = &c->api->options.orders;
	const struct peer_row *best = NULL;

	for (size_t i = 0; i < n && orders->lend; i++) {
		struct worker_loan loan;

		if (!qualifies(&peers[i], wish) || (best && !is_better(&peers[i], best, wish)) ||
		    !orders->lend(orders->ctx, peers[i].peer_no, &loan))
			continue;
		worker_return(&out->worker);
		best = &peers[i];
		out->worker = loan;
		out->peer_id = best->peer_id;
	}
}

/* Adds the loan to the list unless that would exceed a limit. */
static bool enlist(struct call *c, struct node_loan *loan)
{
	unsigned all = 0, own = 0;

	pthread_mutex_lock(&c->api->lock);
	for (const struct node_loan *other = c->api->node_loans; other; other = other->next) {
		all++;
		own += slice_eq(other->owner, c->owner);
	}
	if (all < NODE_LOANS_MAX && own < NODE_LOANS_PER_OWNER) {
		*loan = (struct node_loan){ .api = c->api,
					    .owner = c->owner,
					    .next = c->api->node_loans };
		c->api->node_loans = loan;
	}
	pthread_mutex_unlock(&c->api->lock);
	return loan->api != NULL;
}

bool node_loan_take(struct call *c, const struct node_wish *wish, struct node_loan *out,
		    struct err *err)
{
	struct peer_row *peers;
	size_t n;

	*out = (struct node_loan){ 0 };
	if (!store_peers(c->api->options.store, c->mem, &peers, &n, err))
		return false;
	if (!enlist(c, out))
		return reply_error(c, API_UNAVAILABLE,
				   "too many concurrent uploads and path lookups; retry shortly");
	borrow_best(c, wish, peers, n, out);
	if (out->worker.give_back)
		return true;
	node_loan_return(out);
	return reply_error(c, API_UNAVAILABLE,
			   "no Kubo node is available: it must be up and active, have enough free "
			   "space, match the zones and node tags, and not be collecting garbage");
}

void node_loan_return(struct node_loan *loan)
{
	struct node_loan **link;

	if (!loan->api)
		return;
	worker_return(&loan->worker);
	pthread_mutex_lock(&loan->api->lock);
	for (link = &loan->api->node_loans; *link != loan; link = &(*link)->next)
		;
	*link = loan->next;
	pthread_mutex_unlock(&loan->api->lock);
	loan->api = NULL;
}
