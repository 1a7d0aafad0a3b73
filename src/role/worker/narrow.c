/*
 * narrow.c -- replaces our recursive pin by a direct one, so that the blocks below the root can go.
 *
 * Kubo refuses a direct pin over a recursive one, so the recursive pin must go first.  Meanwhile a temporary
 * pin, the anchor, protects the root block:
 *
 *	pin the anchor -> pre-unpin check -> pin/rm -> pin the root as usual -> unpin the anchor
 *
 * After a crash the inventory check finds the anchor, and it is removed like any stray.
 */
#include "model/root_block.h"
#include "role/worker/node.h"

static bool is_inline(const struct cid *cid)
{
	return cid_multihash(cid).ptr[0] == 0;
}

bool narrow_is_due(const struct task *t)
{
	struct cid anchor;

	return t->copy.mode == PIN_DIRECT && !t->keeps_dag && cid_codec(&t->cid) != CODEC_RAW &&
	       (is_inline(&t->cid) || root_block_anchor(&t->cid, 0, &anchor));
}

void narrow_if_needed(struct node *node, const struct bus_msg *assignment)
{
	struct task *t;

	node_assign(node, assignment);
	t = journal_find(&node->journal, assignment->cid);
	t->doubts_mode = true;
}

static bool call_anchor(struct node *node, struct task *t, enum task_step step, struct kubo_op op,
			struct err *err)
{
	char text[CID_TEXT_MAX];
	struct cid anchor;

	if (t->anchor_nonce == 0)
		t->anchor_nonce = rand_u64(node->worker->options.rand);
	if (!root_block_anchor(&t->cid, t->anchor_nonce, &anchor))
		return err_set(err, ERR_INTERNAL, "internal error: the CID has no anchor");
	cid_text(&anchor, 0, text);
	op.cid = text;
	return node_start(node, t, step, op, err);
}

bool narrow_begin(struct node *node, struct task *t, const struct kubo_pin *pin, struct err *err)
{
	if (t->anchored || is_inline(&t->cid)) {
		node_ask_to_remove(node, t, pin);
		return true;
	}
	return call_anchor(node, t, TASK_ANCHORING,
			   (struct kubo_op){ .kind = KUBO_PIN_ADD,
					     .type = KUBO_RECURSIVE,
					     .name = node->worker->pin_name,
					     .stall_us = node->worker->policy.patience_us },
			   err);
}

bool narrow_decided(struct node *node, struct task *t, bool allowed, struct err *err)
{
	t->keeps_dag = !allowed;
	if (!allowed)
		return node_begin(node, t, err);
	t->owed = t->hidden != NULL;
	t->was_pinned = false;
	return node_start(node, t, TASK_NARROWING, (struct kubo_op){ .kind = KUBO_PIN_RM }, err);
}

bool narrow_unanchor(struct node *node, struct task *t, struct err *err)
{
	t->anchored = false; /* now, because a new order discards the answer */
	return call_anchor(node, t, TASK_UNANCHORING, (struct kubo_op){ .kind = KUBO_PIN_RM }, err);
}

/* Each step is followed by a probe.  If one fails, the pin that is there still serves the request. */
bool narrow_done(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	const bool ok = done->outcome == KUBO_OK || done->outcome == KUBO_NOT_PINNED;

	if (t->step == TASK_ANCHORING)
		t->anchored = done->outcome == KUBO_OK;
	t->keeps_dag |= t->step == TASK_ANCHORING ? !t->anchored : !ok;
	return node_begin(node, t, err);
}
