/* queue.c -- assignments come in, tasks wait for their turn and get it. */
#include "base/alloc.h"
#include "base/log.h"
#include "role/worker/node.h"

#define HELD_UP_PATIENCES 10 /* so long nothing may have had a turn until a slot is lent */

/* ---- turns ------------------------------------------------------------------------- */

void node_leave_turn(struct task *t)
{
	confirm_drop(t);
	if (t->among)
		turn_remove(t->among, &t->turn);
	t->among = NULL;
}

static int32_t priority_of(const struct task *t)
{
	if (t->order.doubts_holder)
		return INT32_MIN;
	return t->attempt.is_delivered ? INT32_MAX : t->copy.priority;
}

void node_place(struct node *node, struct task *t, int64_t due_us)
{
	node_leave_turn(t);
	t->among = t->copy.desired && !t->attempt.to_judge ? &node->turn : &node->removals;
	if (due_us != 0)
		turn_add_retry(t->among, &t->turn, t->order.owner, due_us);
	else
		turn_add_fresh(t->among, &t->turn, t->order.owner, priority_of(t),
			       t->order.asked_at);
}

void node_forget(struct node *node, struct task *t)
{
	node_leave_turn(t);
	node_count_task(node, t, -1);
	limits_return(node, t);
	unpin_clear_failure(node, t);
	journal_remove(&node->journal, t);
}

/* ---- assignments --------------------------------------------------------------------- */

static void after_new_order(struct node *node, struct task *t, const struct bus_msg *msg)
{
	struct err err;

	if (msg->asked_at > node->newest_asked_at) {
		node->newest_cid = t->cid;
		node->newest_asked_at = msg->asked_at;
	}
	measure_assign(node, msg->cid, &msg->copy);
	recent_forget(&node->scrub.queue, &t->cid);
	if (t->copy.desired)
		unpin_clear_failure(node, t);
	else
		unpin_restore_failure(node, t);
	/* It may wait for long, and nothing else tells that it is in vain. */
	if (!t->op && t->copy.failure == FAILURE_DENIED && !node_judge(node, t, &err))
		log_err(LOG_WARN, &err, "cannot read the deny list");
}

struct task *node_assign(struct node *node, const struct bus_msg *msg, int64_t since_us)
{
	struct task *t = journal_find(&node->journal, msg->cid);
	const bool is_new = !t || msg->copy.gen > t->copy.gen;
	struct cid cid;
	struct err err;

	if (!t && !cid_decode(msg->cid, &cid, &err)) {
		log_err(LOG_ERROR, &err, "assignment");
		return NULL;
	}
	t = t ? t : journal_add(&node->journal, &cid);
	task_tell(node, t, EVENT(ASSIGNED, .msg = msg, .at_us = since_us));
	if (is_new)
		after_new_order(node, t, msg);
	return t;
}

void node_revive(struct node *node)
{
	FOR_EACH_TASK (t, &node->journal)
		if (!t->op && t->turn.place != TURN_FRESH)
			task_tell(node, t, EVENT(REQUEUE));
	unpin_retry_stuck(node);
}

/* ---- beginning ------------------------------------------------------------------------------ */

static bool may_call(const struct node *node)
{
	return node->state == NODE_UP && !node->troubled;
}

/* Removals, probes before them and to judge, and sizes run beside the fetches, whose places they
 * never take. */
static bool may_remove(const struct node *node)
{
	unsigned fetches = node->n_fetching + node->n_patient;

	if (node->gc.phase == GC_RUNNING || (node->gc.phase == GC_DRAINING && fetches == 0))
		return false;
	return may_call(node) &&
	       node->n_calls - fetches + node->n_confirming + node->n_leaving < CALLS_MAX;
}

static bool may_fetch(const struct node *node, bool newcomer)
{
	unsigned slots = node_slots(node, newcomer);

	return may_call(node) && !node_gc_holds(node) && node->n_fetching < slots &&
	       node->n_calls < CALLS_MAX + slots + node->worker->policy.max_patient;
}

static bool has_ready(const struct turn *t, int64_t now)
{
	return t->n_fresh > 0 || turn_due(t) <= now;
}

bool node_is_held_up(const struct node *node)
{
	int64_t now = node_mono_us(node);

	return may_call(node) && !node_gc_holds(node) &&
	       node->n_fetching >= node_slots(node, false) &&
	       now - node->turned_at >= HELD_UP_PATIENCES * node->worker->policy.patience_us &&
	       has_ready(&node->turn, now);
}

int64_t node_begin_due(const struct node *node)
{
	const int64_t start = limits_next_start(node);
	int64_t fetch = INT64_MAX, removal = INT64_MAX;

	if (node->crowded)
		return node_mono_us(node) + ROOM_WAIT_US;
	if (may_fetch(node, false))
		fetch = turn_due(&node->turn);
	if (start > 0 && (start > fetch || node->turn.n_fresh > 0))
		fetch = start;
	if (may_remove(node))
		removal = turn_due(&node->removals);
	return fetch < removal ? fetch : removal;
}

/* That a user's pin is to be put back nobody else knows.  A retry comes back only with a planner's
 * reminder, which a garbage collection would not wait for. */
static bool may_forget(const struct turn_entry *e)
{
	const struct task *t = CONTAINER_OF(e, const struct task, turn);

	return !t->pin.owed && !(t->pin.untried && copy_backs_off(&t->copy));
}

bool node_evict_retry(struct node *node)
{
	struct turn_entry *spare = turn_spare(&node->turn, may_forget);

	if (!spare || spare->place != TURN_RETRY)
		return false;
	node_forget(node, CONTAINER_OF(spare, struct task, turn));
	return true;
}

bool node_evict(struct node *node)
{
	struct turn_entry *spare = turn_spare(&node->turn, may_forget);
	struct task *t;

	if (!spare)
		spare = turn_spare(&node->removals, may_forget);
	if (!spare)
		return false;
	t = CONTAINER_OF(spare, struct task, turn);
	/* Of what failed a planner reminds.  Anything else is read anew when there is room again;
	 * to do so for each that fails would be to read all for ever. */
	if (!copy_backs_off(&t->copy)) {
		node->syncing = true;
		sync_rewind(node);
	}
	node_forget(node, t);
	return true;
}

static struct turn_entry *next_removal(struct node *node)
{
	return may_remove(node) ? turn_next(&node->removals, node_mono_us(node), TURN_OF_ALL)
				: NULL;
}

/* What has its turn now; removals first: they are quick and make room. */
static struct turn_entry *next_turn(struct node *node)
{
	int64_t now = node_mono_us(node);
	struct turn_entry *e = next_removal(node);

	if (e || !may_fetch(node, true) || limits_next_start(node) > now)
		return e;
	if (!may_fetch(node, false))
		return turn_next(&node->turn, now, TURN_OF_NEWCOMERS);
	e = turn_next(&node->turn, now, TURN_OF_ALL);
	if (e)
		node->turned_at = now;
	return e;
}

/* Has anything a turn now, if there is room to tell of it? */
static bool has_turn(const struct node *node)
{
	int64_t now = node_mono_us(node);

	return (may_fetch(node, true) && has_ready(&node->turn, now)) ||
	       (may_remove(node) && has_ready(&node->removals, now));
}

/* ---- room ----------------------------------------------------------------------------------- */

/* A fetch tells that it lasts, once, and each task how it ends. */
static size_t owed_by(const struct task *t)
{
	return !t->copy.desired || (t->step == TASK_FETCHING && t->attempt.told_pinning) ? 1 : 2;
}

static void owe(struct node *node, size_t reports)
{
	struct worker *w = node->worker;

	w->owed = w->owed - node->owed + reports;
	node->owed = reports;
}

static size_t count_owed(struct node *node)
{
	size_t owed = inventory_owes(node->inventory) + node->n_confirming + node->n_leaving;

	FOR_EACH_RUNNING (t, node)
		owed += owed_by(t);
	owe(node, owed - node->n_patient);
	return owed;
}

/* How many tasks may be begun so that all that run find room for what they will tell: a report that
 * is dropped is asked for again only when its CID's wake-up is due.  Each node has its share of the
 * room, whatever the others do.  Beyond it, while there is any room, a node begins one where none
 * runs but such as get nothing: neither these nor a queue with fewer places than there are nodes
 * must keep it from all else.  For these ones of many nodes there may be too little room. */
static size_t room_to_tell(struct node *node)
{
	const struct worker *w = node->worker;
	size_t room = bus_room(w->options.bus, BUS_PIN_STATUS, 0), share = room / w->n_driven;
	size_t owed = count_owed(node);

	if (share > owed + 1)
		return (share - owed) / 2;
	return room > 1 && node->n_calls == node->n_patient &&
	       node->n_confirming + node->n_leaving == 0;
}

/* Fetches that get something may last for hours.  Where they have used the share up, removals and
 * what is to be judged go on one at a time, as long as all nodes' tasks leave room for it. */
static bool room_beside(const struct node *node)
{
	const struct worker *w = node->worker;

	return node->n_calls == node->n_fetching + node->n_patient && node->n_leaving == 0 &&
	       bus_room(w->options.bus, BUS_PIN_STATUS, 0) > w->owed;
}

static bool begin(struct node *node, struct turn_entry *e, struct err *err)
{
	struct task *t = CONTAINER_OF(e, struct task, turn);

	owe(node, node->owed + owed_by(t));
	return task_send(node, t, EVENT(TURN), err);
}

bool node_carry(struct node *node, struct err *err)
{
	size_t room = room_to_tell(node);
	struct turn_entry *e = NULL;

	if (room == 0 && room_beside(node))
		e = next_removal(node);
	node->crowded = room == 0 && has_turn(node);
	if (e)
		return begin(node, e, err);
	while (room-- > 0 && (e = next_turn(node)))
		if (!begin(node, e, err))
			return false;
	return true;
}
