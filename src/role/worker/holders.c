#include "role/worker/holders.h"

#include "role/worker/node.h"

/* A check looks at this many copies, and a share of a large node. */
#define COPIES_A_CHECK 5000
#define COPIES_SHARE   20
/* A copy that probably needs no holder is met by every check, so it counts for many. */
#define FUTILE_WEIGHT 20

void holders_note(struct holders *h, struct slice store_id)
{
	store_ids_add(&h->stores, store_id);
	store_ids_add(&h->listed, store_id);
}

void holders_begin_check(struct holders *h)
{
	h->listed = (struct store_ids){ 0 };
}

void holders_begin_rows(struct holders *h, size_t n_pins)
{
	h->budget = COPIES_A_CHECK + (int64_t)(n_pins / COPIES_SHARE);
}

void holders_end_check(struct holders *h)
{
	h->stores = h->listed;
	h->first_bucket = h->budget > 0 ? 0 : (h->bucket + 1) % PEER_PIN_BUCKETS;
}

/* A bucket that was begun is finished, so that each check gets further than the last. */
static bool has_turn(const struct holders *h, const struct peer_pin *row)
{
	return row->pb >= h->first_bucket && (h->budget > 0 || row->pb == h->bucket);
}

bool holders_add_missing(struct node *node, const struct peer_pin *row, struct arena *mem,
			 struct err *err)
{
	const struct worker_policy *policy = &node->worker->policy;
	struct holders *h = &node->holders;
	struct bus_msg msg;
	bool found;

	if (policy->take_adopted || !has_turn(h, row) || journal_find(&node->journal, row->cid))
		return true;
	/* Failing pins may fill half of the journal for ever, so only other work goes first. */
	if (node->gc.phase != GC_NONE ||
	    node->journal.tasks.n >= policy->journal_max / 2 + node->turn.n_retries + node->n_calls)
		return true;
	if (!node_assignment(node, row->cid, mem, &msg, &found, err))
		return false;
	found = found && msg.copy.desired && copy_settled(&msg.copy) && msg.copy.mode != PIN_DIRECT;
	h->bucket = row->pb;
	h->budget -= found && !msg.is_migrated ? 1 : FUTILE_WEIGHT;
	if (found)
		task_tell(node, node_assign(node, &msg, 0), EVENT(DOUBT_HOLDER));
	return true;
}
