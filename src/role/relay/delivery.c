#include "role/relay/delivery.h"

#include <inttypes.h>

#include "base/log.h"
#include "content/root_pin.h"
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
				.room = UINT64_MAX };
	return out->import.link ||
	       err_set(err, ERR_UNAVAILABLE, "its node is down, collects garbage or cannot write");
}

/* The request may have ended during a long transfer, and a pin would then go to lost+found. */
static bool pin(const struct delivery *d, const struct intake *in, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *missing = NULL;
	char text[CID_TEXT_MAX];
	const struct slice root = SLICE_OF(text, cid_text(&d->cid, 0, text));
	bool waits;

	if (!delivery_waits(d, in->mode, &waits, err))
		return false;
	if (!waits)
		return true;
	if (in->mode == PIN_DIRECT ? !root_pin_direct(in->import.link, root, mem, err)
				   : !root_pin_within(in->import.link, root, in->allowance,
						      d->options->docs.clock, mem, &missing, err))
		return false;
	if (missing)
		return err_set(err, ERR_UNAVAILABLE, "%s", missing);
	log_debug("relayed %s to node %" PRIu32, text, d->target);
	return true;
}

bool delivery_end(struct delivery *d, struct intake *in, bool is_whole, struct err *err)
{
	bool ok = intake_flush(in, err) && in->failure.code == ERR_NONE;

	if (ok && is_whole) {
		ok = pin(d, in, err);
		d->outcome = ok ? DELIVERY_DONE : DELIVERY_LATER;
	} else if (!ok) {
		*err = in->failure;
		ok = err->code == ERR_EXHAUSTED; /* the worker reports a limit */
	}
	node_link_free(TAKE(in->import.link));
	if (in->is_repair && in->new_bytes > 0)
		(void)nodes_verify(d->options->nodes, d->target,
				   &(struct verify_order){ .cid = cid_slice(&d->cid) });
	return ok;
}
