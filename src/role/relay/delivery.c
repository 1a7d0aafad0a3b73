#include "role/relay/delivery.h"

#include <inttypes.h>

#include "base/log.h"
#include "content/node_copy.h"
#include "content/root_pin.h"
#include "nodes/gaps.h"
#include "service/deny.h"

static bool read_plan(const struct delivery *d, struct arena *mem, struct relay_plan *out,
		      struct err *err)
{
	const struct deny *denied;
	struct cid_view view;

	if (!store_view(d->docs.store, cid_slice(&d->cid), mem, &view, err) ||
	    !deny_find(d->docs.store, &d->cid, mem, &denied, err))
		return false;
	*out = denied ? (struct relay_plan){ 0 } : relay_plan(&view, d->target, mem);
	return true;
}

static bool is_up(struct nodes *nodes, uint32_t peer)
{
	struct worker_node node;

	return nodes_get(nodes, peer, &node) && node.state == NODE_UP;
}

static bool takes_blocks(struct nodes *nodes, uint32_t peer)
{
	struct worker_node node;

	if (!nodes_get(nodes, peer, &node))
		return false;
	return node.state == NODE_UP && node.gc == GC_NONE && !node.cannot_write;
}

bool delivery_is_possible(struct nodes *nodes, uint32_t target, struct relay_plan *plan)
{
	size_t kept = 0;

	for (size_t i = 0; i < plan->n_sources; i++)
		if (is_up(nodes, plan->sources[i]))
			plan->sources[kept++] = plan->sources[i];
	plan->n_sources = kept;
	return kept > 0 && takes_blocks(nodes, target);
}

static bool is_among(uint32_t peer, const uint32_t *peers, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (peers[i] == peer)
			return true;
	return false;
}

/* The periodic check tries only a node's neighbours, so the other sources are dialled now. */
static bool is_cut_off(const struct delivery *d, const struct relay_plan *plan, struct arena *mem,
		       bool *cut_off, struct err *err)
{
	const struct batch_options batch = { .nodes = d->nodes,
					     .clock = d->docs.clock,
					     .stopping = d->stopping };
	const struct peer_row **untried =
		arena_new_array(mem, const struct peer_row *, plan->n_sources);
	const struct peer_row *target = NULL;
	struct peer_row *rows;
	struct gaps gaps;
	size_t n_rows, n = 0;

	*cut_off = true;
	for (size_t i = 0; i < plan->n_sources; i++)
		*cut_off &= is_among(plan->sources[i], d->cut_off, d->n_cut_off);
	if (*cut_off)
		return true;
	if (!store_peers(d->docs.store, mem, &rows, &n_rows, err))
		return false;
	for (const struct peer_row *row = rows; row < rows + n_rows; row++) {
		if (row->peer_no == d->target)
			target = row;
		if (is_among(row->peer_no, plan->sources, plan->n_sources) &&
		    !is_among(row->peer_no, d->cut_off, d->n_cut_off))
			untried[n++] = row;
	}
	if (!target)
		return true;
	if (!gaps_find(&batch, target, untried, n, mem, &gaps, err))
		return false;
	*cut_off = gaps.n == n;
	return true;
}

/* A source that cannot export its copy gets it checked (rule R18). */
static bool copy_from(const struct delivery *d, uint32_t source, struct node_copy *copy,
		      struct err *err)
{
	CLEANUP(node_link_free) struct node_link *link = nodes_link(d->nodes, source, NODE_READ);

	copy->source = link;
	copy->source_failed = !link;
	if (!link)
		return err_set(err, ERR_UNAVAILABLE, "no worker manages node %" PRIu32, source);
	if (node_copy_run(copy, err))
		return true;
	if (err->code == ERR_INVALID)
		(void)nodes_verify(d->nodes, source,
				   &(struct verify_order){ .cid = cid_slice(&d->cid) });
	return err_wrap(err, "from node %" PRIu32, source);
}

static bool copy_from_any(const struct delivery *d, const struct relay_plan *plan,
			  struct node_link *target, struct err *err)
{
	struct node_copy copy = { .target = target,
				  .root = d->cid,
				  .only_root = plan->only_root,
				  .stopping = d->stopping };

	for (size_t i = 0; i < plan->n_sources; i++) {
		if (copy_from(d, plan->sources[i], &copy, err))
			return true;
		/* The target refuses a block that the source has sent corrupt. */
		if (!copy.source_failed && err->code != ERR_INVALID)
			break;
	}
	return false;
}

/* The request may have ended during a long transfer, and a pin would then go to lost+found. */
static bool pin(const struct delivery *d, bool only_root, struct node_link *target,
		struct arena *mem, struct err *err)
{
	const char *missing = NULL;
	char text[CID_TEXT_MAX];
	struct relay_plan now;
	bool ok;

	if (!read_plan(d, mem, &now, err))
		return false;
	if (now.n_sources == 0 || now.only_root != only_root)
		return true;
	cid_text(&d->cid, 0, text);
	ok = only_root ? root_pin_direct(target, slice_str(text), mem, err)
		       : root_pin(target, slice_str(text), d->docs.clock, mem, &missing, err);
	if (ok && missing)
		return err_set(err, ERR_UNAVAILABLE, "%s", missing);
	if (ok)
		log_debug("relayed %s to node %" PRIu32, text, d->target);
	return ok;
}

bool delivery_run(const struct delivery *d, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(node_link_free) struct node_link *target = NULL;
	struct relay_plan plan;
	bool cut_off;

	if (!read_plan(d, mem, &plan, err))
		return false;
	if (!delivery_is_possible(d->nodes, d->target, &plan))
		return true;
	if (!is_cut_off(d, &plan, mem, &cut_off, err))
		return false;
	if (!cut_off)
		return true;
	target = nodes_link(d->nodes, d->target, NODE_HOLD);
	if (!target)
		return err_set(err, ERR_UNAVAILABLE,
			       "its node is down, collects garbage or cannot write");
	return copy_from_any(d, &plan, target, err) && pin(d, plan.only_root, target, mem, err);
}
