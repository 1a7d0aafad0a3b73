#include "role/relay/delivery.h"

#include "role/relay/intake.h"
#include "service/deny.h"

bool delivery_view(const struct delivery *d, struct arena *mem, struct cid_view *out,
		   struct err *err)
{
	struct store *store = d->options->docs.store;
	const struct deny *denied;

	if (!store_view(store, cid_slice(&d->cid), mem, out, err) ||
	    !deny_find(store, &d->cid, mem, &denied, err))
		return false;
	if (denied)
		out->n_copies = 0;
	return true;
}

bool delivery_waits(const struct delivery *d, enum pin_mode mode, bool *waits, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct copy *copy;
	struct cid_view view;

	if (!delivery_view(d, mem, &view, err))
		return false;
	copy = relay_plan(&view, d->target, mem).copy;
	*waits = copy && copy->mode == mode;
	return true;
}

static bool is_up(struct nodes *nodes, uint32_t peer)
{
	struct worker_node node;

	return nodes_get(nodes, peer, &node) && node.state == NODE_UP;
}

bool delivery_takes_blocks(struct nodes *nodes, uint32_t peer)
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
	return kept > 0 && delivery_takes_blocks(nodes, target);
}

bool delivery_begin(const struct delivery *d, const struct copy *copy, struct intake *out,
		    struct err *err)
{
	*out = (struct intake){ .delivery = d,
				.import = { .link = nodes_link(d->options->nodes, d->target,
							       NODE_HOLD) },
				.mode = (enum pin_mode)copy->mode,
				.is_repair = copy_is_damaged(copy),
				.allowance = UINT64_MAX,
				.granted_bytes = UINT64_MAX };
	if (!out->import.link)
		return err_set(err, ERR_UNAVAILABLE,
			       "its node is down, collects garbage or cannot write");
	return intake_ask(out, 0, err) || out->failure.code != ERR_NONE;
}

bool delivery_end(struct delivery *d, struct intake *in, bool is_whole, struct err *err)
{
	bool ok = intake_flush(in, is_whole, err) && in->failure.code == ERR_NONE;

	/* The other sources begin at the root again. */
	d->result.has_progress = in->new_bytes > 0 && d->uses_gateways;
	if (ok && is_whole) {
		d->result.outcome = DELIVERY_DONE;
	} else if (!ok) {
		*err = in->failure;
		ok = err->code == ERR_EXHAUSTED; /* the worker reports a limit */
	}
	node_link_free(TAKE(in->import.link));
	return ok;
}
