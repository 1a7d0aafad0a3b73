/* old_worker.c -- the limits and the pin of a delivery to a worker of release 0.5.0, which grants nothing. */
#include "content/root_pin.h"
#include "role/relay/intake.h"
#include "service/allowance.h"

/* The worker applies the exact limits, but not while it waits for its next attempt. */
bool old_worker_grant(struct intake *in, struct err *err)
{
	const struct delivery *d = in->delivery;
	struct allowance allowance;
	struct worker_node node;

	if (nodes_get(d->options->nodes, d->target, &node) && node.used_bytes > 0 && !in->is_repair)
		in->granted_bytes = node.free_bytes + ALLOWANCE_MARGIN_MIN;
	if (!allowance_read(d->options->docs.store, d->options->default_quota, cid_slice(&d->cid),
			    ALLOWANCE_UNLIMITED, &allowance, err))
		return false;
	in->allowance = allowance.bytes;
	return true;
}

/* The request may have ended during a long transfer, and a pin would then go to lost+found. */
bool old_worker_pin(const struct intake *in, struct err *err)
{
	const struct delivery *d = in->delivery;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct root_pinned pinned = { 0 };
	char text[CID_TEXT_MAX];
	const struct slice root = SLICE_OF(text, cid_text(&d->cid, 0, text));
	bool waits;

	if (!delivery_waits(d, in->mode, &waits, err))
		return false;
	if (!waits)
		return true;
	if (in->mode == PIN_DIRECT ? !root_pin_direct(in->import.link, root, mem, err)
				   : !root_pin_within(in->import.link, root, in->allowance,
						      d->options->docs.clock, mem, &pinned, err))
		return false;
	return !pinned.missing || err_set(err, ERR_UNAVAILABLE, "%s", pinned.missing);
}
