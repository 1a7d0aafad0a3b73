/* machine_repair.c -- the steps that read a copy and repair it; see repair.c. */
#include "kubo/classify.h"
#include "role/worker/machine_steps.h"
#include "role/worker/scrub.h"

bool machine_is_read_due(const struct task *t, const struct task_view *v)
{
	return task_is_damaged(t) || task_reads_first(t) || (v->has_corrupt && !t->attempt.checked);
}

/* A repair is otherwise silent until it ends.  The status would go on naming the obstacle of the previous
 * attempt, and the relay would send no blocks. */
static void report_resumed(struct task *t, struct move *m)
{
	switch (t->copy.failure) {
	case FAILURE_DENIED: /* those attempts are no reason to replace the copy */
		t->copy.attempts = 0;
		t->copy.failing_since = m->view->wall_us;
		break;
	case FAILURE_NO_SPACE:
	case FAILURE_UNREACHABLE:
	case FAILURE_REFUSED:
		break;
	default:
		return;
	}
	t->copy.failure = FAILURE_OTHER;
	t->copy.next_at = 0;
	t->partial.facts.limit = FETCH_LIMIT_NONE;
	machine_set_error(t, "");
	machine_report(t, m, COPY_ERROR);
}

void machine_repair(struct task *t, struct move *m)
{
	const struct task_view *v = m->view;
	const bool is_damaged = task_is_damaged(t);

	if (is_damaged && v->write_refusal) {
		machine_fail(t, m, FAILURE_NO_SPACE, v->write_refusal);
		return;
	}
	t->attempt.to_judge = false;
	if (v->is_collecting || !(v->has_repair_slot || task_reads_first(t))) {
		machine_wait_until(t, m, v->now_us + v->policy->retry.min_us);
		return;
	}
	if (is_damaged)
		report_resumed(t, m);
	m->action.notes |= NOTE_DIAL;
	machine_export(t, m, TASK_REPAIRING, (enum pin_mode)t->copy.mode,
		       (struct kubo_op){ .online = is_damaged, .stall_us = v->policy->stall_us });
}

/* Fails as if for the last time, so that the planner replaces the copy now.  It is still retried. */
static void give_up(struct task *t, struct move *m, const char *why)
{
	if (t->copy.attempts < COPY_FAILED_ATTEMPTS) {
		t->copy.attempts = COPY_FAILED_ATTEMPTS - 1;
		m->action.notes |= NOTE_SCRUB;
	}
	machine_fail(t, m, FAILURE_OTHER, why);
}

static void after_corrupt_block(struct task *t, struct move *m)
{
	m->action.notes |= NOTE_CORRUPT | NOTE_DROP;
	if (!kubo_can_drop_blocks(m->view->agent))
		give_up(t, m, "this Kubo is too old to delete a corrupt block");
	else if (m->view->drop_refusal)
		give_up(t, m, m->view->drop_refusal);
	else
		machine_fail(t, m, FAILURE_OTHER, "waiting for Kubo to delete corrupt blocks");
}

static void after_failed_repair(struct task *t, struct move *m)
{
	if (!task_is_damaged(t) && m->done->check.block)
		machine_mark_damaged(t, m, task_block_damage(m->done, m->view->mem));
	if (t->copy.attempts + 1 == COPY_FAILED_ATTEMPTS)
		m->action.notes |= NOTE_SCRUB;
	if (has_outcome(m, KUBO_STALLED))
		machine_stall(t, m, "no provider sends a missing block");
	else if (has_outcome(m, KUBO_CORRUPT))
		after_corrupt_block(t, m);
	else
		machine_fail_call(t, m);
}

void machine_after_repair(struct task *t, struct move *m)
{
	const bool is_damaged = task_is_damaged(t);
	/* Content that Kubo cannot export is not checked, as in a scrub. */
	const bool is_skipped =
		!is_damaged && !m->done->check.block && !has_outcome(m, KUBO_CANCELED);

	t->attempt.had_request = false;
	/* Only the last of several breaks in a row comes here.  They are no evidence of damage. */
	if (node_trouble(m->done->outcome)) {
		give_up(t, m, m->done->text);
		return;
	}
	t->attempt.is_intact = has_outcome(m, KUBO_OK);
	t->attempt.checked = t->attempt.is_intact || is_skipped;
	if (!t->attempt.checked) {
		after_failed_repair(t, m);
		return;
	}
	if (t->attempt.is_intact)
		m->action.notes |= NOTE_READ_WHOLE;
	if (is_damaged) {
		m->action.notes |= NOTE_REPAIRED;
		t->pin.repaired = true;
		machine_set_check(t, CHECK_NONE, "");
	}
	machine_begin(t, m);
}

void machine_on_damaged(struct task *t, struct move *m)
{
	machine_mark_damaged(t, m, m->event->text);
	t->order.doubts_holder = false;
	t->copy.failure = FAILURE_OTHER;
	t->copy.failing_since = m->view->wall_us;
	t->copy.next_at = 0;
	t->pin.rescue = true;
	machine_report(t, m, COPY_ERROR);
}

void machine_on_hurry(struct task *t, struct move *m)
{
	if (!task_is_damaged(t))
		return;
	t->pin.rescue = true;
	if (!task_step_calls(t->step))
		machine_resume(t, m);
}
