/* watch.c -- running fetches: says that they run, and takes slots from those that get nothing. */
#include "base/alloc.h"
#include "planning/deferring.h"
#include "role/worker/node.h"

#define TELL_US      (300 * US_PER_MS) /* a fetch that lasts so long is reported as running */
#define LATE_TELL_US (2 * US_PER_MIN)  /* the same, after a long wait */
#define LONG_WAIT_US (DEFER_ASSIGNED_US * 2 / 3) /* a report may then miss the short path */

/* The fetch that has run for longest of those with a slot; NULL: none has one, or as many have lent
 * theirs as may. */
static struct task *next_to_lend(const struct node *node)
{
	unsigned lent = 0;
	struct task *first = NULL;

	FOR_EACH_RUNNING (t, node) {
		if (t->step != TASK_FETCHING)
			continue;
		lent += task_has_lent(t);
		if (t->call.holds_slot && (!first || t->call.started_at < first->call.started_at))
			first = t;
	}
	return lent < node->worker->policy.max_patient ? first : NULL;
}

/* Content without end, or a few huge DAGs, must not hold up all else for as long as they last. */
static void lend_slots(struct node *node)
{
	struct task *t;

	while (node_is_held_up(node) && (t = next_to_lend(node)))
		task_tell(node, t, EVENT(LEND));
}

/* On a cluster, a report for a copy that has waited costs about as much as a new pin.  So most first fetches
 * of a backlog are reported only when they end.  A worker that never polls has an embedded store. */
static int64_t report_delay(const struct node *node, const struct task *t)
{
	const bool waited_long = t->call.started_at - t->waits_since >= LONG_WAIT_US;
	const bool may_be_cluster = node->worker->policy.resync_us != 0;

	return waited_long && may_be_cluster && t->copy.stamp == 0 ? LATE_TELL_US : TELL_US;
}

/* Bitswap sometimes loses a request between our own nodes, and a new session repeats it. */
static bool weigh(struct node *node, struct task *t, struct err *err)
{
	const bool grew = t->call.grows, had_stood_still = t->partial.has_stood_still;
	struct task_event event = { .kind = EVENT_WEIGHED };

	event.yes = kubo_progress(node->worker->options.kubo, t->op, &event.progress);
	task_tell(node, t, event);
	if (!had_stood_still && t->partial.has_stood_still && sync_has_source(node, t))
		task_tell(node, t, EVENT(CANCEL, .restarts = true));
	return !grew || t->call.grows || empty_block_offer(node, t, err);
}

/* What is done at once is reported once. */
static bool report_start(struct node *node, struct task *t, int64_t delay_us, int64_t *due_us,
			 struct err *err)
{
	if (t->attempt.told_pinning || !node_is_due(node, t->call.started_at + delay_us, due_us))
		return true;
	return task_send(node, t, EVENT(LASTS), err);
}

/* Its owner can read an upload from the first report on, so a long read-back does not hold that up. */
static bool watch_repair(struct node *node, struct task *t, int64_t *due_us, struct err *err)
{
	struct task_event event = { .kind = EVENT_PROGRESS };

	if (task_is_damaged(t) &&
	    kubo_progress(node->worker->options.kubo, t->op, &event.progress)) {
		task_tell(node, t, event);
		sooner(due_us, node_mono_us(node) + (t->call.is_cancelled ? 0 : REPAIR_STILL_US));
	}
	return !task_reads_first(t) || report_start(node, t, TELL_US, due_us, err);
}

static bool watch_fetch(struct node *node, struct task *t, int64_t *due_us, struct err *err)
{
	if (!report_start(node, t, report_delay(node, t), due_us, err))
		return false;
	if (t->call.weigh_at <= node_mono_us(node) && !weigh(node, t, err))
		return false;
	sooner(due_us, t->call.weigh_at);
	return true;
}

/* For how long it got nothing, as that counts: half at every second try, a quarter at every fourth,
 * and so on.  If all tries had the same time, what needs a little more would never end. */
static int64_t waited(const struct task *t, int64_t now)
{
	unsigned tries = t->copy.attempts;
	int64_t waited_us = now - t->call.grown_at;

	/* by the highest power of 2 that divides the tries before */
	return tries > 0 ? waited_us / (tries & -tries) : waited_us;
}

/* Of two fetches that get nothing: is `a` to go first?  Nobody's content is to wait for what
 * another asks for in vain, nor what is new for what failed before, nor the other way round. */
static bool goes_before(const struct task *a, const struct task *b, int64_t now)
{
	unsigned beside_a = turn_beside(&a->turn), beside_b = turn_beside(&b->turn);

	if (beside_a != beside_b)
		return beside_a > beside_b;
	return waited(a, now) > waited(b, now);
}

/* NULL: none. */
static struct task *first_to_go(const struct node *node, int64_t now)
{
	struct task *first = NULL;

	FOR_EACH_RUNNING (t, node) {
		if (t->step != TASK_FETCHING || !t->call.is_patient || t->call.grows)
			continue;
		if (!first || goes_before(t, first, now))
			first = t;
	}
	return first;
}

bool node_watch(struct node *node, int64_t *due_us, struct err *err)
{
	const int64_t now = node_mono_us(node);
	struct task *first;

	FOR_EACH_RUNNING (t, node) {
		if (t->step == TASK_REPAIRING && !watch_repair(node, t, due_us, err))
			return false;
		if (t->step == TASK_FETCHING && !watch_fetch(node, t, due_us, err))
			return false;
	}
	lend_slots(node);
	first = node->n_patient > node->worker->policy.max_patient ? first_to_go(node, now) : NULL;
	if (first) {
		task_tell(node, first, EVENT(CANCEL));
		sooner(due_us, now);
	}
	return true;
}

static bool has_blocks(const struct node *node, const struct task *t)
{
	struct kubo_progress now = t->call.progress;

	return now.nodes > 0 ||
	       (kubo_progress(node->worker->options.kubo, t->op, &now) && now.nodes > 0);
}

bool node_is_trying(const struct node *node)
{
	FOR_EACH_RUNNING (t, node)
		if (t->call.holds_slot && (t->step != TASK_FETCHING || !has_blocks(node, t)))
			return true;
	return false;
}

void node_break_off(struct node *node, bool all)
{
	FOR_EACH_RUNNING (t, node) {
		if (t->step != TASK_FETCHING && t->step != TASK_COUNTING)
			continue;
		if (!all && (t->copy.attempts == 0 ? has_blocks(node, t) : partial_is_growing(t)))
			continue;
		task_tell(node, t, EVENT(CANCEL, .restarts = true, .is_stopped = node->disk_full));
	}
}

void node_show_fetches(struct node *node)
{
	struct worker *w = node->worker;

	FOR_EACH_RUNNING (t, node) {
		if (t->step != TASK_FETCHING)
			continue;
		if (!t->attempt.told_pinning && report_delay(node, t) != LATE_TELL_US)
			continue;
		if (w->n_fetches == w->fetches_cap) {
			w->fetches_cap = w->fetches_cap ? 2 * w->fetches_cap : 32;
			w->fetches = xrealloc(w->fetches, w->fetches_cap * sizeof(w->fetches[0]));
		}
		w->fetches[w->n_fetches++] =
			(struct worker_fetch){ node->peer_no, t->cid, t->call.progress };
	}
}
