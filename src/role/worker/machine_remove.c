/* machine_remove.c -- the steps that unpin a copy, or make its pin direct. */
#include <assert.h>

#include "kubo/classify.h"
#include "model/root_block.h"
#include "role/worker/machine_steps.h"
#include "role/worker/pin_name.h"

/* ---- removals ---- */

/* Only a pin that Kubo has just listed is checked, so a refusal can report it as pinned. */
static void check_removal(struct task *t, struct move *m)
{
	if (found_our_pin(m))
		machine_hide_pin(t, pin_name_hidden(m->view->pin_name, m->done->pin.name));
	machine_enter(t, m, TASK_CHECKING, TASK_ASK);
}

/* Our pin is gone.  The user's own that it hid, if any, comes back. */
static void after_unpinning(struct task *t, struct move *m)
{
	if (!t->pin.owed) {
		machine_settle(t, m, SIZE_EXACT);
		return;
	}
	machine_call(t, m, TASK_RESTORING,
		     (struct kubo_op){ .kind = KUBO_PIN_ADD,
				       .type = KUBO_DIRECT,
				       .name = t->pin.hidden,
				       .stall_us = m->view->policy->stall_us });
}

void machine_after_probe_to_remove(struct task *t, struct move *m)
{
	const bool is_absent = has_outcome(m, KUBO_NOT_PINNED);

	if ((is_absent || has_outcome(m, KUBO_OK)) && machine_store_to_seek(t, m).len > 0) {
		machine_seek_surplus_holder(t, m);
		return;
	}
	if (has_outcome(m, KUBO_OK)) {
		if (found_our_pin(m) || m->view->policy->take_adopted)
			check_removal(t, m);
		else
			machine_enter(t, m, TASK_IDENTIFYING, TASK_ASK);
		return;
	}
	/* pin/rm would take a direct pin too, which may be the user's own. */
	if (is_absent && t->pin.probed == KUBO_RECURSIVE) {
		machine_probe(t, m, KUBO_DIRECT);
		return;
	}
	/* This cancels a fetch, which may still end.  With the size of an earlier pin, the inventory check
	 * would take that for a new pin. */
	if (is_absent && t->copy.state == COPY_PINNING)
		t->copy.size = 0;
	/* What a user pins now is not ours to remove.  A deny list of Kubo has refused the fetch as well. */
	if (is_absent || (kubo_is_blocked(m->done->text) && !copy_was_held(&t->copy)))
		after_unpinning(t, m);
	else
		machine_fail_call(t, m);
}

void machine_after_identification(struct task *t, struct move *m)
{
	if (wants_dag(t)) {
		machine_after_identifying_to_hold(t, m);
	} else if (m->event->yes) {
		check_removal(t, m);
	} else if (t->attempt.has_holder) {
		machine_pass_holder(t, m);
	} else {
		t->copy.adopted = true;
		machine_settle(t, m, SIZE_EXACT);
	}
}

/* The report makes a planner decide again (R9). */
static void keep_pin(struct task *t, struct move *m)
{
	const bool has_only_root =
		t->pin.probed == KUBO_DIRECT && t->copy.mode != PIN_DIRECT && !is_raw(t);
	const bool size_is_of_other_mode =
		t->copy.held == HOLDS_ROOT ? machine_probed_holding(t) == HOLDS_DAG : has_only_root;

	t->copy.next_at = 0;
	if (size_is_of_other_mode)
		t->copy.size = 0;
	t->copy.held = machine_probed_holding(t);
	machine_report(t, m, COPY_PINNED);
	machine_enter(t, m, TASK_ENDED, TASK_END);
}

void machine_after_check(struct task *t, struct move *m)
{
	if (m->event->yes && t->attempt.has_holder) {
		machine_release_holder(t, m);
	} else if (m->event->yes) {
		/* It is set before the call, because a new order may arrive before the answer. */
		t->pin.owed = t->pin.hidden != NULL;
		t->pin.was_pinned &= !t->copy.desired;
		machine_call(t, m, t->copy.desired ? TASK_NARROWING : TASK_REMOVING,
			     (struct kubo_op){ .kind = KUBO_PIN_RM });
	} else if (t->copy.desired) {
		t->order.keeps_dag = true;
		machine_begin(t, m);
	} else {
		keep_pin(t, m);
	}
}

void machine_after_removal(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK))
		m->action.notes |= NOTE_FREED;
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_NOT_PINNED))
		after_unpinning(t, m);
	else
		machine_fail_call(t, m);
}

void machine_after_restoring(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_ALREADY_PINNED))
		machine_settle(t, m, SIZE_EXACT);
	else
		machine_fail_call(t, m); /* comes back here */
}

/* ---- from a recursive pin to a direct one ----
 *
 * Kubo refuses a direct pin over a recursive one, so the recursive pin must go first.  Meanwhile a temporary
 * pin, the anchor, protects the root block:
 *
 *	pin the anchor -> pre-unpin check -> pin/rm -> pin the root as usual -> unpin the anchor
 *
 * After a crash the inventory check finds the anchor, and it is removed like any stray.
 */

static bool is_inline(const struct cid *cid)
{
	return cid_multihash(cid).ptr[0] == 0;
}

bool machine_is_narrowing_due(const struct task *t)
{
	struct cid anchor;

	if (t->copy.mode != PIN_DIRECT || t->order.keeps_dag || is_raw(t))
		return false;
	return is_inline(&t->cid) || root_block_anchor(&t->cid, 0, &anchor);
}

void machine_call_anchor(struct task *t, struct move *m, enum task_step step, struct kubo_op op)
{
	struct cid anchor;
	bool exists;

	if (t->pin.anchor_nonce == 0)
		t->pin.anchor_nonce = rand_u64(m->view->rand);
	exists = root_block_anchor(&t->cid, t->pin.anchor_nonce, &anchor);
	assert(exists);
	op.cid = arena_printf(m->view->mem, "%s", cid_string(&anchor).text);
	machine_call(t, m, step, op);
}

void machine_narrow(struct task *t, struct move *m)
{
	if (t->pin.anchored || is_inline(&t->cid))
		check_removal(t, m);
	else
		machine_call_anchor(t, m, TASK_ANCHORING,
				    (struct kubo_op){ .kind = KUBO_PIN_ADD,
						      .type = KUBO_RECURSIVE,
						      .name = m->view->pin_name,
						      .stall_us = m->view->policy->patience_us });
}

void machine_after_narrowing_step(struct task *t, struct move *m)
{
	const bool is_anchoring = t->step == TASK_ANCHORING;

	if (is_anchoring)
		t->pin.anchored = has_outcome(m, KUBO_OK);
	t->order.keeps_dag |=
		!has_outcome(m, KUBO_OK) && (is_anchoring || !has_outcome(m, KUBO_NOT_PINNED));
	machine_begin(t, m);
}
