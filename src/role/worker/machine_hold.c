/* machine_hold.c -- the steps that pin and unpin a holder; see holders.h. */
#include <assert.h>

#include "model/root_block.h"
#include "role/worker/machine_steps.h"
#include "role/worker/pin_name.h"

/*
 * Each step follows a probe, and is followed by another:
 *
 *	an adopted pin:            seek our holder -> pin it
 *	a removal or a direct pin: seek the holder of each store -> is it ours? -> pre-unpin check -> unpin it
 */

static void call_holder(struct task *t, struct move *m, enum task_step step, struct slice store_id,
			struct kubo_op op)
{
	struct cid holder;
	const bool exists = root_block_holder(store_id, &t->cid, &holder);

	assert(exists);
	op.cid = arena_printf(m->view->mem, "%s", cid_string(&holder).text);
	op.type = KUBO_RECURSIVE;
	machine_call(t, m, step, op);
}

/* A long inline CID leaves no room for one. */
static bool can_have_holder(const struct task *t, const struct move *m)
{
	return root_block_holder(slice_str(m->view->store_id), &t->cid, &(struct cid){ 0 });
}

bool machine_lacks_holder(const struct task *t, const struct move *m)
{
	if (!t->copy.adopted && !m->view->is_personal)
		return false;
	if (!wants_dag(t) || t->attempt.is_held || m->view->policy->take_adopted)
		return false;
	return (!t->order.is_migrated || t->order.doubts_holder) && can_have_holder(t, m);
}

void machine_seek_own_holder(struct task *t, struct move *m)
{
	call_holder(t, m, TASK_SEEKING_HOLDER, slice_str(m->view->store_id),
		    (struct kubo_op){ .kind = KUBO_PIN_LS });
}

struct slice machine_store_to_seek(const struct task *t, const struct move *m)
{
	if (wants_dag(t) || !can_have_holder(t, m))
		return SLICE_LIT("");
	if (t->copy.desired && (t->order.keeps_dag || is_raw(t)))
		return SLICE_LIT("");
	return store_ids_at(m->view->holder_stores, t->attempt.n_sought);
}

void machine_seek_surplus_holder(struct task *t, struct move *m)
{
	call_holder(t, m, TASK_SEEKING_HOLDER, machine_store_to_seek(t, m),
		    (struct kubo_op){ .kind = KUBO_PIN_LS });
}

void machine_pass_holder(struct task *t, struct move *m)
{
	t->attempt.n_sought++;
	machine_begin(t, m);
}

static void after_seeking_own(struct task *t, struct move *m)
{
	t->attempt.is_held = has_outcome(m, KUBO_OK);
	if (t->attempt.is_held)
		machine_begin(t, m);
	else
		call_holder(t, m, TASK_HOLDING, slice_str(m->view->store_id),
			    (struct kubo_op){ .kind = KUBO_PIN_ADD,
					      .name = arena_printf(m->view->mem,
								   "%s" PIN_NAME_HOLDER,
								   m->view->pin_name),
					      .local_only = true,
					      .stall_us = m->view->policy->stall_us });
}

static void after_seeking_surplus(struct task *t, struct move *m)
{
	if (!has_outcome(m, KUBO_OK) || !pin_name_is_holder(m->done->pin.name)) {
		machine_pass_holder(t, m);
		return;
	}
	t->attempt.has_holder = true;
	t->pin.probed = KUBO_RECURSIVE;
	if (pin_name_is(m->view->pin_name, PIN_NAME_HOLDER, m->done->pin.name))
		machine_enter(t, m, TASK_CHECKING, TASK_ASK);
	else
		machine_enter(t, m, TASK_IDENTIFYING, TASK_ASK);
}

void machine_after_seeking(struct task *t, struct move *m)
{
	if (!has_outcome(m, KUBO_OK) && !has_outcome(m, KUBO_NOT_PINNED))
		machine_fail_call(t, m);
	else if (wants_dag(t))
		after_seeking_own(t, m);
	else
		after_seeking_surplus(t, m);
}

void machine_after_holding(struct task *t, struct move *m)
{
	const bool is_broken = has_outcome(m, KUBO_NOT_LOCAL) || has_outcome(m, KUBO_CORRUPT);

	if (has_outcome(m, KUBO_OK)) {
		t->attempt.is_held = true;
		machine_begin(t, m);
	} else if (is_broken) {
		t->order.doubts_holder = false;
		machine_mark_damaged(t, m, "a block is missing or corrupt");
		machine_fail(t, m, FAILURE_OTHER, m->done->text);
	} else if (t->order.doubts_holder) {
		m->action.notes |= NOTE_NOT_HELD;
		machine_enter(t, m, TASK_ENDED, TASK_END);
	} else {
		machine_fail_call(t, m);
	}
}

void machine_release_holder(struct task *t, struct move *m)
{
	const struct slice store_id = machine_store_to_seek(t, m);

	if (store_id.len > 0)
		call_holder(t, m, TASK_RELEASING, store_id,
			    (struct kubo_op){ .kind = KUBO_PIN_RM });
	else
		machine_begin(t, m);
}

void machine_after_releasing(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_NOT_PINNED))
		machine_pass_holder(t, m);
	else
		machine_fail_call(t, m);
}

void machine_after_probe_to_hold(struct task *t, struct move *m)
{
	t->copy.adopted = !found_our_pin(m);
	if (!machine_lacks_holder(t, m))
		machine_enter(t, m, TASK_ENDED, TASK_END);
	else if (t->order.is_migrated)
		machine_enter(t, m, TASK_IDENTIFYING, TASK_ASK);
	else
		machine_seek_own_holder(t, m);
}

void machine_after_identifying_to_hold(struct task *t, struct move *m)
{
	if (m->event->yes)
		machine_enter(t, m, TASK_ENDED, TASK_END);
	else
		machine_seek_own_holder(t, m);
}
