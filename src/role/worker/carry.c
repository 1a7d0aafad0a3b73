/* carry.c -- sends events to the state machine of a task, and carries out its actions. */
#include "base/log.h"
#include "planning/wanted.h"
#include "role/worker/node.h"
#include "role/worker/pin_name.h"

static bool publish_report(struct node *node, struct slice cid, struct slice owner,
			   const struct copy *observed, struct err *err)
{
	struct bus_msg msg = {
		.topic = BUS_PIN_STATUS,
		.cid = cid,
		.peer_no = node->peer_no,
		.copy = *observed,
		.owner = owner,
		.sender_id = slice_str(node->peer_id),
	};

	return bus_publish(node->worker->options.bus, &msg, 1, err);
}

bool node_report_copy(struct node *node, struct slice cid, const struct copy *observed,
		      struct err *err)
{
	return publish_report(node, cid, (struct slice){ 0 }, observed, err);
}

struct task_view node_view(const struct node *node)
{
	const struct worker *w = node->worker;

	return (struct task_view){ .policy = &w->policy,
				   .pin_name = w->pin_name,
				   .store_id = w->store_id,
				   .holder_stores = &node->holders.stores,
				   .is_personal = node->options.is_found,
				   .agent = node->agent,
				   .rand = w->options.rand,
				   .mem = w->mem,
				   .now_us = node_mono_us(node),
				   .wall_us = node_wall_us(node),
				   .used_bytes = node->used_bytes,
				   .capacity_bytes = node->capacity_bytes,
				   .used_at = node->used_at,
				   .walked = node->limits.walked,
				   .listings = node->direct_pins.started,
				   .is_collecting = node_gc_holds(node),
				   .is_listing = inventory_is_listing(node->inventory),
				   .has_mfs = protect_has_mfs(node),
				   .has_repair_slot = node->n_repairing < REPAIR_CALLS,
				   .has_corrupt = node->scrub.state.has_corrupt,
				   .write_refusal =
					   node_cannot_write(node) ? space_refusal(node) : NULL,
				   .drop_refusal = node->drop_refusal,
				   .hashes = hash_trust_verdict(node) };
}

void node_count_task(struct node *node, const struct task *t, int sign)
{
	node->n_fetching += sign * t->call.holds_slot;
	node->n_patient += sign * t->call.is_patient;
	node->n_repairing += sign * (t->step == TASK_REPAIRING);
	node->counts.rescue += sign * t->pin.rescue;
	node->counts.untried += sign * t->pin.untried;
	node->counts.missing += sign * t->pin.missing;
	node->counts.damaged += sign * task_is_damaged(t);
}

static struct task_action decide(struct node *node, struct task *t, const struct task_event *event)
{
	const struct task_view view = node_view(node);
	const uint64_t left_bytes = t->partial.left_bytes;
	struct task_action action;

	node_count_task(node, t, -1);
	action = task_decide(t, event, &view);
	node_count_task(node, t, 1);
	limits_charge(node, t);
	node->limits.may_have_limited |= t->partial.facts.limit != FETCH_LIMIT_NONE;
	if (t->partial.left_bytes != left_bytes)
		space_add_leftover(node, t->order.owner,
				   (int64_t)(t->partial.left_bytes - left_bytes));
	return action;
}

/* ---- actions ---- */

static void note_repairs(struct node *node, const struct task *t, const struct task_action *a)
{
	if (a->notes & NOTE_DAMAGED)
		log_warn("the copy of %s on node %u is damaged: %s", cid_string(&t->cid).text,
			 node->peer_no, a->damage);
	if (a->notes & NOTE_REPAIRED) {
		log_info("the copy of %s on node %u is repaired", cid_string(&t->cid).text,
			 node->peer_no);
		node->scrub.counts.repaired++;
	}
	if (a->notes & NOTE_READ_WHOLE)
		recent_note(&node->scrub.queue, &t->cid, (enum pin_mode)t->copy.mode, RECENT_WHOLE,
			    node_mono_us(node));
	if (a->notes & NOTE_CORRUPT)
		scrub_note_corrupt(node, true);
	if (a->notes & NOTE_DROP)
		repair_leftover(node);
	if (a->notes & NOTE_SCRUB)
		scrub_soon(node);
}

static void take_notes(struct node *node, struct task *t, const struct task_action *a,
		       const struct kubo_done *done)
{
	note_repairs(node, t, a);
	node->lost += !!(a->notes & NOTE_LOST);
	node->failed += !!(a->notes & NOTE_FAILED);
	if (a->notes & NOTE_TROUBLE) {
		node->troubled = true;
		node->heartbeat_at = 0; /* ask at once whether it is still there */
	}
	if (a->notes & NOTE_CALL_FAILED)
		space_see(node, done->outcome);
	if (a->notes & NOTE_UNPIN_FAILED)
		unpin_report_failure(node, t, a->reason);
	if (a->notes & NOTE_OVERRUN)
		limits_count_overrun(node, t);
	if (a->notes & NOTE_FREED)
		space_add_removed(node, t);
	if (a->notes & NOTE_NOT_HELD)
		log_warn("cannot pin a holder of %s on node %u; the next inventory check tries "
			 "again: %s",
			 cid_string(&t->cid).text, node->peer_no, done->text);
}

static bool changes_own_pin(const struct kubo_op *op)
{
	return !op->cid && (op->kind == KUBO_PIN_ADD || op->kind == KUBO_PIN_RM);
}

/* While an upload is pinning the root, the task may not change that pin.  It is woken afterwards. */
static bool start(struct node *node, struct task *t, struct kubo_op op, struct err *err)
{
	void *lock =
		changes_own_pin(&op) ? pin_lock_take(node, &t->cid, op.kind == KUBO_PIN_RM) : NULL;
	const struct task_event later = EVENT(RETRY_AT, .at_us = node_mono_us(node) + US_PER_S);
	const struct cid_string own = cid_string(&t->cid);

	if (!lock && changes_own_pin(&op)) {
		node_place(node, t, decide(node, t, &later).due_us);
		return true;
	}
	op.cid = op.cid ? op.cid : own.text;
	if (!node_call_for((struct call){ .node = node, .task = t, .pin_lock = lock }, op, &t->op,
			   err)) {
		pin_lock_release(node, lock);
		return false;
	}
	LIST_INSERT_HEAD(&node->running, t, running);
	node->n_calls++;
	if (op.kind == KUBO_PIN_RM)
		auto_gc_note_unpin(node);
	return true;
}

static void end(struct node *node, struct task *t, unsigned notes)
{
	const struct copy *c = &t->copy;

	if (notes & NOTE_SETTLED && c->desired) {
		node->pinned++;
		node->repaired += t->pin.lost;
		inventory_note_pinned(node->inventory, &t->cid);
	} else if (notes & NOTE_SETTLED) {
		node->unpinned++;
		past_removals_note(&node->worker->removed,
				   &(struct past_removal){ .cid = t->cid,
							   .peer_no = node->peer_no,
							   .gen = c->gen,
							   .at_us = node_mono_us(node) });
	} else if (!c->desired) {
		measure_survivor(node, &t->cid, c);
	}
	if (notes & NOTE_MEASURE)
		measure_add(node, &t->cid, c);
	if (notes & NOTE_READ_BACK)
		read_queue_add(&node->scrub.queue, &t->cid, c, t->order.owner,
			       node->worker->policy.journal_max);
	node_forget(node, t);
}

/* A migration that takes the pins of a store over takes its holders too. */
static struct slice owner_name(const char *name)
{
	return SLICE_OF(name,
			strlen(name) - (pin_name_is_holder(name) ? strlen(PIN_NAME_HOLDER) : 0));
}

/* Sets the answer in `event`. */
static bool ask(struct node *node, const struct task *t, struct task_event *event,
		struct bus_msg *requests, struct err *err)
{
	*event = (struct task_event){ .done = event->done };
	if (t->step == TASK_SCREENING) {
		event->kind = EVENT_SCREENED;
		return node_is_denied(node, t, &event->text, err);
	}
	if (t->step == TASK_IDENTIFYING) {
		event->kind = EVENT_IDENTIFIED;
		return cluster_owns_pin(node->worker->options.cluster, cid_slice(&t->cid),
					slice_str(node->peer_id), owner_name(event->done->pin.name),
					&event->yes, err);
	}
	if (t->step == TASK_REFRESHING) {
		event->kind = EVENT_REFRESHED;
		event->msg = sync_read_requests(node, t, requests) ? requests : NULL;
		return true;
	}
	event->kind = EVENT_ADMITTED;
	event->limit = limits_admit(node, t);
	return true;
}

/* A task waits or stays also if its report cannot be sent. */
static bool act(struct node *node, struct task *t, const struct task_action *a, struct err *err)
{
	const bool is_told = !a->reports || publish_report(node, cid_slice(&t->cid), t->order.owner,
							   &a->report, err);
	struct err why;

	if (a->verb == TASK_WAIT)
		node_place(node, t, a->due_us);
	if (!is_told)
		return false;
	if (a->notes & NOTE_DIAL)
		node_dial_origins(node, t);
	if (a->notes & NOTE_FAILED && t->copy.desired && copy_doubts_sources(&t->copy) &&
	    !confirm_doubt_sources(node, t, &why))
		log_err(LOG_WARN, &why, "cannot order a check of the sources of a stalled fetch");
	if (a->verb == TASK_CANCEL)
		kubo_cancel(node->worker->options.kubo, t->op);
	if (a->verb == TASK_END)
		end(node, t, a->notes);
	else if (a->verb == TASK_CALL)
		return start(node, t, a->op, err);
	return true;
}

/* The task is freed if it ends. */
static bool run(struct node *node, struct task *t, struct task_event event, struct err *err)
{
	struct bus_msg requests;

	for (;;) {
		const struct task_action action = decide(node, t, &event);

		take_notes(node, t, &action, event.done);
		if (!act(node, t, &action, err))
			return false;
		if (action.verb != TASK_ASK)
			return true;
		if (t->step == TASK_CHECKING) {
			unpin_ask(node, t);
			return true;
		}
		if (!ask(node, t, &event, &requests, err))
			return false;
		if (event.kind == EVENT_REFRESHED && event.msg &&
		    event.msg->copy.gen > t->copy.gen) {
			(void)node_assign(node, event.msg, 0);
			return true;
		}
	}
}

/* A row of the CID that cannot be read is no fault of the node: its try has failed, and the next
 * one waits as after any other failure. */
bool task_defer(struct node *node, struct task *t, struct err *err)
{
	const struct err why = *err;

	if (t->turn.place != TURN_RUNNING || t->op)
		return false;
	if (row_at_fault(err)) {
		log_err(LOG_ERROR, &why, "skipping an unreadable CID");
		return run(node, t, EVENT(FAILED, .text = why.text), err);
	}
	(void)run(node, t, EVENT(RETRY_AT, .at_us = node_soon_us(node)), err);
	return false;
}

bool task_send(struct node *node, struct task *t, struct task_event event, struct err *err)
{
	return run(node, t, event, err) || task_defer(node, t, err);
}

void task_tell(struct node *node, struct task *t, struct task_event event)
{
	struct err err;

	if (!task_send(node, t, event, &err))
		log_err(LOG_WARN, &err, "cannot report a copy");
}

void node_tell_all(struct node *node, enum task_event_kind kind)
{
	FOR_EACH_TASK (t, &node->journal)
		task_tell(node, t, (struct task_event){ .kind = kind });
}

/* Another worker of the node may have pinned it since this one's last inventory check. */
static bool may_have_holder(const struct node *node, const struct task *t,
			    const struct kubo_done *done)
{
	if (t->step != TASK_PROBING)
		return t->step == TASK_HOLDING;
	if (node->options.is_found)
		return true;
	return t->copy.adopted || (done->outcome == KUBO_OK &&
				   !pin_name_is_ours(node->worker->pin_name, done->pin.name));
}

bool node_done(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	const int64_t *paused_until = map_get(&node->worker->paused_owners, t->order.owner);
	struct task_event event =
		EVENT(DONE, .done = done, .at_us = paused_until ? *paused_until : 0);

	LIST_REMOVE(t, running);
	node->n_calls--;
	t->op = 0;
	if (t->step == TASK_FETCHING)
		limits_advance(node, t, done->progress);
	if (done->kind == KUBO_PIN_RM)
		auto_gc_note_unpin(node);
	if (may_have_holder(node, t, done))
		holders_note(&node->holders, slice_str(node->worker->store_id));
	/* A run that deletes corrupt blocks can still take one that a repair has just read intact. */
	if (t->step == TASK_REPAIRING && task_is_damaged(t) && node->dropping &&
	    done->outcome == KUBO_OK)
		event = EVENT(RETRY_AT, .at_us = node_soon_us(node));
	if (t->step == TASK_JUDGING_WALK && !node_trouble(done->outcome) &&
	    !hash_trust_done(node, done, err))
		return task_defer(node, t, err);
	if (t->step == TASK_PROBING && t->copy.desired && done->outcome == KUBO_OK)
		known_size_take(node, &t->cid, &event.known_size, &event.was_walked);
	else if (t->step == TASK_PROBING)
		event.lacks_direct_pin = direct_pins_exclude(node, t);
	return task_send(node, t, event, err);
}
