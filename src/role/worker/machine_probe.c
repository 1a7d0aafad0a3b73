/* machine_probe.c -- what follows the probe of a wanted copy. */
#include "role/worker/machine_steps.h"

static bool has_ordered_pin(const struct task *t)
{
	return t->pin.is_there &&
	       t->pin.probed >= (t->copy.mode == PIN_DIRECT ? KUBO_DIRECT : KUBO_RECURSIVE);
}

/* An upload pins before its request is stored.  Its size is noted only for a moment, and not across a
 * restart, but a pin of ours that neither the store nor this task knows of also shows it. */
static bool is_upload(const struct task *t, const struct move *m)
{
	if (t->attempt.fetched || t->copy.state == COPY_PINNED)
		return false;
	return !t->copy.adopted || m->event->known_size > 0 || t->attempt.uploaded;
}

/* Counts the walk of a new pin as its read-back.  True if the node's setting must be read first. */
static bool judge_walk(struct task *t, const struct move *m)
{
	const bool is_due =
		(t->attempt.uploaded || machine_is_read_due(t, m->view)) && !task_is_damaged(t);
	const enum hash_verdict verdict =
		t->attempt.walked && is_due ? m->view->hashes : HASHES_UNCHECKED;

	t->attempt.walked = false;
	if (verdict == HASHES_CHECKED)
		t->attempt.checked = t->attempt.is_intact = true;
	return verdict == HASHES_ASK_AGAIN;
}

void machine_after_judging_walk(struct task *t, struct move *m)
{
	t->attempt.checked = t->attempt.is_intact = m->view->hashes != HASHES_UNCHECKED;
	machine_begin(t, m);
}

static void after_finding(struct task *t, struct move *m)
{
	const uint64_t size =
		m->event->known_size > 0 ? m->event->known_size : t->attempt.fetched_bytes;

	t->copy.adopted = !found_our_pin(m);
	t->attempt.uploaded = is_upload(t, m);
	t->attempt.walked |= m->event->was_walked;
	if (!t->copy.adopted && m->done->pin.type == KUBO_RECURSIVE &&
	    machine_is_narrowing_due(t)) {
		machine_narrow(t, m);
	} else if (t->pin.anchored) {
		t->pin.anchored = false; /* now, because a new order discards the answer */
		machine_call_anchor(t, m, TASK_UNANCHORING,
				    (struct kubo_op){ .kind = KUBO_PIN_RM });
	} else if (machine_store_to_seek(t, m).len > 0) {
		machine_seek_surplus_holder(t, m);
	} else if (judge_walk(t, m)) {
		machine_call(t, m, TASK_JUDGING_WALK,
			     (struct kubo_op){ .kind = KUBO_HASH_ON_READ });
	} else if (task_is_damaged(t)) {
		machine_enter(t, m, TASK_SCREENING, TASK_ASK);
	} else if (machine_is_read_due(t, m->view)) {
		machine_repair(t, m);
	} else if (machine_lacks_holder(t, m)) {
		if (size > 0) /* only this probe hears of it */
			t->attempt.fetched_bytes = size;
		machine_seek_own_holder(t, m);
	} else if (t->copy.mode != PIN_DIRECT && size > 0) {
		machine_settle_with_size(t, m, size);
	} else if (t->copy.mode != PIN_DIRECT && machine_size_fits_mode(t)) {
		machine_settle(t, m, SIZE_STALE);
	} else {
		machine_ask_size(t, m);
	}
}

static void after_missing(struct task *t, struct move *m)
{
	const bool is_theirs = t->pin.is_there && !found_our_pin(m);

	if (is_theirs || !t->pin.owed)
		machine_hide_pin(t, is_theirs && !m->view->policy->take_adopted ? m->done->pin.name
										: NULL);
	t->copy.adopted = false;
	if (!t->pin.is_there && !t->pin.anchored)
		t->pin.holds_root = t->attempt.root_checked = false;
	if (t->pin.was_pinned) {
		t->pin.was_pinned = false;
		t->pin.lost = true;
		t->pin.missing = !task_is_damaged(t);
		m->action.notes |= NOTE_LOST;
		machine_report(t, m, COPY_QUEUED);
	}
	machine_enter(t, m, TASK_SCREENING, TASK_ASK);
}

void machine_after_probe_to_pin(struct task *t, struct move *m)
{
	if (t->order.doubts_mode && !found_our_pin(m)) {
		machine_enter(t, m, TASK_ENDED, TASK_END);
		return;
	}
	t->order.doubts_mode = false;
	t->pin.is_there = has_outcome(m, KUBO_OK);
	machine_judge_untried(t);
	t->order.doubts_holder &= has_ordered_pin(t);
	if (t->order.doubts_holder)
		machine_after_probe_to_hold(t, m);
	else if (has_ordered_pin(t))
		after_finding(t, m);
	else if (!t->pin.is_there && !has_outcome(m, KUBO_NOT_PINNED))
		machine_fail_call(t, m);
	else if (t->pin.probed == KUBO_RECURSIVE && !m->event->lacks_direct_pin)
		machine_probe(t, m, KUBO_DIRECT); /* our pin would replace the user's own */
	else
		after_missing(t, m);
}

/* The deny list says nothing of it any more: what failed for it, as if it had never been tried. */
static void allow(struct task *t, struct move *m)
{
	t->attempt.to_judge = false;
	if (t->copy.failure == FAILURE_DENIED) {
		machine_clear_failure(t);
		machine_report(t, m, COPY_QUEUED);
	}
	machine_queue(t, m);
}

void machine_after_screening(struct task *t, struct move *m)
{
	if (m->event->text)
		machine_fail(t, m, FAILURE_DENIED, m->event->text);
	else if (has_ordered_pin(t))
		machine_repair(t, m);
	else if (t->attempt.to_judge)
		allow(t, m);
	else if (machine_is_root_check_due(t))
		machine_export(t, m, TASK_READING_ROOT, PIN_DIRECT, (struct kubo_op){ 0 });
	else
		machine_prepare_fetch(t, m);
}
