/* machine_order.c -- how a task takes an assignment. */
#include "model/heap_text.h"
#include "role/worker/machine_steps.h"

void machine_take_requests(struct task *t, const struct bus_msg *msg)
{
	struct task_order *order = &t->order;

	task_order_free(order);
	order->owner = heap_text(msg->owner);
	order->asked_at = msg->asked_at;
	order->read_first = msg->read_first;
	order->root_first = msg->root_first;
	order->is_migrated = msg->is_migrated;
	order->origins = (struct slice_list){ .at = xcalloc(msg->origins.n, sizeof(struct slice)),
					      .n = msg->origins.n };
	for (size_t i = 0; i < msg->origins.n; i++)
		order->origins.at[i] = heap_text(msg->origins.at[i]);
}

/* The assignment is already in progress.  A newer request may add origins that have the missing blocks. */
static void on_same_order(struct task *t, struct move *m, const struct bus_msg *msg)
{
	const bool is_root_new = msg->root_first && !t->order.root_first && !t->pin.holds_root;

	/* A report from a clock that was ahead would otherwise hide all later ones. */
	if (msg->copy.stamp > t->copy.stamp)
		t->copy.stamp = msg->copy.stamp;
	if (msg->asked_at <= t->order.asked_at)
		return;
	machine_take_requests(t, msg);
	if (t->step == TASK_FETCHING && is_root_new)
		machine_restart(t, m);
	else if (t->step == TASK_FETCHING)
		m->action.notes |= NOTE_DIAL;
	else if (!task_step_calls(t->step))
		machine_queue(t, m);
	else if (t->step == TASK_REPAIRING && !t->attempt.had_request)
		t->call.has_news = t->attempt.had_request = task_is_damaged(t);
}

/* The store may have missed reports of ours, so the newer observed half stays.  The back-off belongs to the order that
 * failed: a new one (a retry that was asked for, a removal) does not wait for it.  Of the checks, only damage lasts. */
static void take_copy(struct task *t, const struct bus_msg *msg)
{
	const struct copy own = t->copy;
	const bool is_newer = msg->copy.stamp >= t->copy.stamp;

	if (is_newer)
		t->copy = msg->copy;
	else
		copy_merge(&t->copy, &msg->copy);
	t->copy.peer_no = msg->peer_no;
	t->copy.size = copy_measured_size(&t->copy);
	t->copy.is_estimate = false;
	if (t->copy.state_gen != t->copy.gen)
		t->copy.next_at = 0;
	t->copy.error = own.error;
	t->copy.finding = own.finding;
	if (is_newer) {
		const bool is_damaged = copy_is_damaged(&msg->copy);

		t->copy.check = is_damaged ? CHECK_DAMAGED : CHECK_NONE;
		machine_set_text(&t->copy.finding,
				 is_damaged ? msg->copy.finding : (struct slice){ 0 });
		machine_set_text(&t->copy.error, msg->copy.error);
	}
	if (t->partial.facts.state == PARTIAL_UNKNOWN)
		t->partial.facts = t->copy.partial;
}

static void on_new_order(struct task *t, struct move *m, const struct bus_msg *msg)
{
	const bool may_take_long = t->step == TASK_FETCHING || t->step == TASK_REPAIRING ||
				   t->step == TASK_COUNTING || t->step == TASK_HOLDING;

	if (msg->copy.mode > t->copy.mode) /* a missing recursive pin is no loss then */
		t->pin.was_pinned = false;
	t->pin.was_pinned |= copy_state(&msg->copy) == COPY_PINNED;
	take_copy(t, msg);
	task_order_free(&t->order);
	t->order = (struct task_order){ 0 };
	machine_take_requests(t, msg);
	machine_end_attempt(t);
	machine_take_root_of_order(t);
	machine_judge_untried(t);
	t->pin.missing &= t->copy.desired && !task_is_damaged(t);
	t->pin.rescue &= t->copy.desired;
	if (!task_step_calls(t->step)) {
		machine_queue(t, m);
		return;
	}
	t->call.is_obsolete = true; /* what runs ends first, then the new order is looked at */
	t->call.has_news = task_is_damaged(t);
	if (may_take_long && !t->copy.desired)
		machine_cancel(t, m);
}

void machine_on_assigned(struct task *t, struct move *m)
{
	const struct bus_msg *msg = m->event->msg;
	const bool is_new = !t->order.owner.ptr;

	if (is_new || m->event->at_us != 0)
		t->waits_since = m->event->at_us != 0 ? m->event->at_us : m->view->now_us;
	if (is_new || msg->copy.gen > t->copy.gen)
		on_new_order(t, m, msg);
	else if (msg->copy.gen == t->copy.gen)
		on_same_order(t, m, msg);
	else
		machine_report(t, m, copy_state(&t->copy));
}

void machine_on_judge(struct task *t, struct move *m)
{
	t->attempt.to_judge = true;
	if (task_step_calls(t->step))
		machine_cancel(t, m);
	else
		machine_queue(t, m);
}
