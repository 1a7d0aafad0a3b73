#include "role/worker/machine.h"

#include <assert.h>

#include "kubo/classify.h"
#include "role/worker/machine_steps.h"
#include "role/worker/partial.h"

#define TROUBLES_MAX 3 /* calls in a row that break off: it is the CID, not the node */

/* ---- the end of a call ---- */

/* True if nothing was learned of the CID: the node was not to be had.  A call that breaks off
 * each time while the node answers others (a proxy that will not pass it, a CID that a daemon
 * dies of) has failed like any other.  That the node could say whether it has a pin tells nothing
 * of that, that more blocks came than ever before does. */
static bool broke_off(struct task *t, struct move *m, bool came_further)
{
	const bool is_trouble = node_trouble(m->done->outcome);

	if (came_further || (!only_looks(t) && !is_trouble))
		t->troubles = 0;
	if (!is_trouble)
		return false;
	m->action.notes |= NOTE_TROUBLE;
	t->troubles = (t->troubles + 1) % TROUBLES_MAX;
	return t->troubles > 0;
}

/* An older Kubo makes pin calls wait for our own listing, which is not the content's fault. */
static bool is_excused(const struct task *t, const struct move *m)
{
	const bool is_stalled = has_outcome(m, KUBO_STALLED);

	if (t->call.is_obsolete || (is_stalled && t->call.has_news))
		return true;
	if (!is_stalled && !has_outcome(m, KUBO_TIMED_OUT))
		return false;
	return m->view->is_listing && kubo_listing_blocks_pins(m->view->agent);
}

static void end_fetch(struct task *t, const struct move *m)
{
	machine_advance(t, m, m->done->progress);
	if (partial_wants_dag(t) && has_outcome(m, KUBO_CANCELED) && !t->fetch.is_stopped)
		t->fetch.was_interrupted = partial_is_growing(t);
	t->partial = partial_fetched(t, m->done, m->view);
}

static void after_probe(struct task *t, struct move *m)
{
	if (t->copy.desired)
		machine_after_probe_to_pin(t, m);
	else
		machine_after_probe_to_remove(t, m);
}

static void on_done(struct task *t, struct move *m)
{
	static void (*const after[TASK_STEPS])(struct task *, struct move *) = {
		[TASK_PROBING] = after_probe,
		[TASK_FETCHING] = machine_after_fetch,
		[TASK_SIZING] = machine_after_sizing,
		[TASK_COUNTING] = machine_after_count,
		[TASK_JUDGING_WALK] = machine_after_judging_walk,
		[TASK_REPAIRING] = machine_after_repair,
		[TASK_READING_ROOT] = machine_after_reading_root,
		[TASK_SIZING_ROOT] = machine_after_sizing_root,
		[TASK_ANCHORING] = machine_after_narrowing_step,
		[TASK_NARROWING] = machine_after_narrowing_step,
		[TASK_UNANCHORING] = machine_after_narrowing_step,
		[TASK_SEEKING_HOLDER] = machine_after_seeking,
		[TASK_HOLDING] = machine_after_holding,
		[TASK_RELEASING] = machine_after_releasing,
		[TASK_REMOVING] = machine_after_removal,
		[TASK_RESTORING] = machine_after_restoring,
	};
	const uint64_t furthest = t->partial.furthest.nodes;

	assert(task_step_calls(t->step));
	if (t->step == TASK_FETCHING)
		end_fetch(t, m);
	if (!only_looks(t))
		t->pin.listings_before = m->view->listings;
	if (broke_off(t, m, t->partial.furthest.nodes > furthest) || is_excused(t, m))
		machine_queue(t, m);
	else
		after[t->step](t, m);
	assert(m->action.verb != TASK_STAY);
}

static void dispatch(struct task *t, struct move *m, const struct task_event *e)
{
	switch (e->kind) {
	case EVENT_ASSIGNED:
		machine_on_assigned(t, m);
		break;
	case EVENT_TURN:
		machine_begin(t, m);
		break;
	case EVENT_REQUEUE:
		machine_queue(t, m);
		break;
	case EVENT_RESUME:
		machine_resume(t, m);
		break;
	case EVENT_RETRY_AT:
		machine_wait_until(t, m, e->at_us);
		break;
	case EVENT_DONE:
		on_done(t, m);
		break;
	case EVENT_SCREENED:
		machine_after_screening(t, m);
		break;
	case EVENT_REFRESHED:
		if (e->msg)
			machine_take_requests(t, e->msg);
		machine_admit(t, m);
		break;
	case EVENT_ADMITTED:
		(t->step == TASK_ADMITTING ? machine_after_admission
					   : machine_after_readmission)(t, m);
		break;
	case EVENT_IDENTIFIED:
		machine_after_identification(t, m);
		break;
	case EVENT_CHECKED:
		machine_after_check(t, m);
		break;
	case EVENT_CONFIRMING:
		machine_enter(t, m, TASK_CONFIRMING, TASK_STAY);
		break;
	case EVENT_FAILED:
		machine_fail(t, m, FAILURE_OTHER, e->text);
		break;
	case EVENT_PROGRESS:
		machine_on_progress(t, m);
		break;
	case EVENT_WEIGHED:
		machine_on_weighed(t, m);
		break;
	case EVENT_LASTS:
		t->attempt.told_pinning = true;
		machine_report(t, m, COPY_PINNING);
		break;
	case EVENT_LEND:
		machine_set_patient(t, true);
		break;
	case EVENT_ALLOWANCE:
		t->call.allowance = e->bytes;
		t->call.allowance_at = m->view->now_us;
		break;
	case EVENT_MEASURED:
		t->partial = partial_measured(t, m->view);
		break;
	case EVENT_CANCEL:
		t->call.is_obsolete |= e->restarts;
		t->fetch.is_stopped |= e->is_stopped;
		machine_cancel(t, m);
		break;
	case EVENT_IMPORTED:
		machine_on_imported(t, m);
		break;
	case EVENT_JUDGE:
		machine_on_judge(t, m);
		break;
	case EVENT_DOUBT_MODE:
		t->order.doubts_mode = true;
		break;
	case EVENT_DOUBT_HOLDER:
		t->order.doubts_holder = true;
		machine_queue(t, m);
		break;
	case EVENT_NOT_LISTED:
		t->pin.rescue = true;
		t->pin.missing = e->yes && !task_is_damaged(t);
		break;
	case EVENT_DAMAGED:
		machine_on_damaged(t, m);
		break;
	case EVENT_HURRY:
		machine_on_hurry(t, m);
		break;
	case EVENT_PROTECTED:
		t->partial.mfs_refused = !e->yes;
		break;
	case EVENT_UNPROTECTED:
		machine_on_unprotected(t, m);
		break;
	case EVENT_DELETED:
		t->partial = partial_collected(t->partial, e->yes);
		machine_report(t, m, copy_state(&t->copy));
		break;
	case EVENT_COLLECTED:
		t->partial.left_bytes = 0;
		t->partial.furthest = (struct kubo_progress){ 0 };
		break;
	}
}

struct task_action task_decide(struct task *t, const struct task_event *event,
			       const struct task_view *view)
{
	struct move m = { .event = event, .done = event->done, .view = view };

	dispatch(t, &m, event);
	assert(task_is_consistent(t));
	return m.action;
}
