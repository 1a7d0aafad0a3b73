/*
 * widen.c -- keeps the root block for direct requests while the DAG of a recursive request is fetched.
 *
 * All requests for a CID share one copy on a node, and its DAG may never arrive.  Direct requests must not depend
 * on that (rule R15).  Kubo keeps a direct pin until the recursive pin replaces it, so each attempt takes these steps:
 *
 *	pin the root directly, if it has no pin -> read and measure the root -> fetch the DAG
 *
 * Every report until the DAG is pinned then says that the node holds the root.
 */
#include "role/worker/node.h"

void widen_assign(struct task *t)
{
	const struct copy_use use = copy_use(&t->copy, (struct copy_need){ .mode = PIN_DIRECT });

	/* A settled copy gets a task only because its pin is in doubt. */
	t->root.held = use.counts && !copy_settled(&t->copy);
	t->root.checked = false;
	if (!t->copy.desired || copy_stated_holding(&t->copy) != HOLDS_ROOT)
		return;
	if (use.size > 0)
		t->root.size = use.size;
	if (t->copy.mode == PIN_RECURSIVE) /* it would be taken for the size of the DAG */
		t->copy.size = 0;
}

void widen_probed(struct task *t)
{
	if (!t->has_pin && !t->anchored)
		t->root.held = t->root.checked = false;
}

/* An anchor does not prove that the root block is still there. */
void widen_fetched(struct task *t, const struct kubo_done *done)
{
	const bool is_bad = done->outcome == KUBO_NOT_LOCAL || done->outcome == KUBO_CORRUPT;

	if (t->copy.mode != PIN_DIRECT && !t->root.fetching) /* another block may be the cause */
		return;
	if (is_bad || done->outcome == KUBO_STALLED)
		t->root.held = false;
}

bool widen_pins_root_first(const struct task *t)
{
	if (!t->root.wanted || t->has_pin)
		return false;
	if (t->copy.mode == PIN_DIRECT || cid_codec(&t->cid) == CODEC_RAW)
		return false;
	/* A pin of the root would hide that the node has lost the DAG. */
	if (t->lost || t->damaged)
		return false;
	/* A size may be that of a DAG whose blocks are still there, so that DAG gets the first attempt. */
	return t->copy.size == 0 || (!t->untried && t->copy.reason != REASON_LOST);
}

bool widen_check_is_due(const struct task *t)
{
	if (!t->has_pin || t->root.checked || t->damaged)
		return false;
	return t->root.wanted || t->root.held;
}

bool widen_check(struct node *node, struct task *t, struct err *err)
{
	char text[CID_TEXT_MAX];

	scrub_target(&t->cid, PIN_DIRECT, text);
	return node_start(node, t, TASK_READING_ROOT,
			  (struct kubo_op){ .kind = KUBO_DAG_EXPORT, .cid = text }, err);
}

/* Another probe follows, because a fetch must directly follow one. */
static bool end_check(struct node *node, struct task *t, bool has_news, struct err *err)
{
	t->root.checked = true;
	if (has_news && !node_report(node, t, COPY_PINNING, err))
		return false;
	return node_begin(node, t, err);
}

static bool after_read(struct node *node, struct task *t, const struct kubo_done *done,
		       struct err *err)
{
	const bool is_bad = done->outcome == KUBO_CORRUPT || done->outcome == KUBO_NOT_LOCAL;

	if (done->outcome == KUBO_OK)
		return node_start(node, t, TASK_SIZING_ROOT,
				  (struct kubo_op){ .kind = KUBO_BLOCK_STAT }, err);
	if (!is_bad || !done->check.block)
		return end_check(node, t, false, err);
	if (done->outcome == KUBO_CORRUPT)
		scrub_note_corrupt(node, true);
	repair_mark(node, t, repair_block_damage(done, node->worker->mem));
	return end_check(node, t, true, err);
}

static bool after_sizing(struct node *node, struct task *t, const struct kubo_done *done,
			 struct err *err)
{
	const uint64_t size = done->outcome == KUBO_OK ? done->size_bytes : t->root.size;
	const bool has_news = !t->root.held || size != t->root.size;

	t->root.held = true;
	t->root.size = size;
	t->copy.size = 0;
	return end_check(node, t, has_news, err);
}

bool widen_done(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	return t->step == TASK_READING_ROOT ? after_read(node, t, done, err)
					    : after_sizing(node, t, done, err);
}
