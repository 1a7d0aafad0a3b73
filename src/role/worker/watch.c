/* watch.c -- running fetches: says that they run, and takes slots from those that get nothing. */
#include "base/alloc.h"
#include "planning/deferring.h"
#include "role/worker/node.h"

#define TELL_US         (300 * US_PER_MS) /* a fetch that lasts so long is reported as running */
#define LATE_TELL_US    (2 * US_PER_MIN)  /* the same, after a long wait */
#define RESTART_US      (10 * US_PER_S)
#define REPAIR_STILL_US US_PER_S
#define LONG_WAIT_US    (DEFER_ASSIGNED_US * 2 / 3) /* a report may then miss the short path */

static void move(struct node *node, struct task *t, bool patient)
{
	if (patient == t->patient)
		return;
	t->patient = patient;
	t->holds_slot = !patient;
	node->n_fetching += patient ? -1 : 1;
	node->n_patient += patient ? 1 : -1;
}

/* Moves a fetch that got nothing lately out of the slots, and one that gets something again into
 * them.  One that has lent its slot stays outside as long as it goes on. */
static void weigh(struct node *node, struct task *t, int64_t now)
{
	uint64_t had = t->progress.nodes;
	bool grows;

	if (!kubo_progress(node->worker->options.kubo, t->op, &t->progress))
		return;
	grows = t->progress.nodes != had;
	if (grows)
		t->grown_at = now;
	if (grows != t->grows)
		move(node, t, !grows);
	t->grows = grows;
}

/* The fetch that has run for longest of those with a slot; NULL: none has one, or as many have lent
 * theirs as may. */
static struct task *next_to_lend(const struct node *node)
{
	unsigned lent = 0;
	struct task *t, *first = NULL;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->step != TASK_FETCHING)
			continue;
		lent += task_has_lent(t);
		if (t->holds_slot && (!first || t->started_at < first->started_at))
			first = t;
	}
	return lent < node->worker->policy.max_patient ? first : NULL;
}

/* Content without end, or a few huge DAGs, must not hold up all else for as long as they last. */
static void lend_slots(struct node *node)
{
	struct task *t;

	while (node_is_held_up(node) && (t = next_to_lend(node)))
		move(node, t, true);
}

/* On a cluster, a report for a copy that has waited costs about as much as a new pin.  So most first fetches
 * of a backlog are reported only when they end.  A worker that never polls has an embedded store. */
static int64_t report_delay(const struct node *node, const struct task *t)
{
	const bool waited_long = t->started_at - t->waits_since >= LONG_WAIT_US;
	const bool may_be_cluster = node->worker->policy.resync_us != 0;

	return waited_long && may_be_cluster && t->copy.stamp == 0 ? LATE_TELL_US : TELL_US;
}

/* Bitswap sometimes loses a request between our own nodes, and a new session repeats it. */
static void restart_if_still(struct node *node, struct task *t, int64_t now)
{
	if (t->has_stood_still || now - t->grown_at < RESTART_US)
		return;
	t->has_stood_still = true;
	if (!sync_has_source(node, t))
		return;
	t->renewed = true; /* no failure of its own */
	kubo_cancel(node->worker->options.kubo, t->op);
}

/* Its owner can read an upload from the first report on, so a long read-back does not hold that up. */
static bool watch_read_back(struct node *node, struct task *t, int64_t now, int64_t *due_us,
			    struct err *err)
{
	const int64_t tell_at = t->started_at + TELL_US;

	if (t->told_pinning || !repair_reads_first(t))
		return true;
	if (now < tell_at) {
		*due_us = tell_at < *due_us ? tell_at : *due_us;
		return true;
	}
	t->told_pinning = true;
	return node_report(node, t, COPY_PINNING, err);
}

/* Restarts a repair that waits for a block which may have been imported.  It then reads everything
 * again, so it first stands still for as long as it has read. */
static void watch_repair(struct node *node, struct task *t, int64_t now, int64_t *due_us)
{
	struct task_repair *r = &t->repair;
	struct kubo_progress progress;

	if (!t->damaged || !kubo_progress(node->worker->options.kubo, t->op, &progress))
		return;
	if (progress.bytes != r->bytes)
		r->read_at = now;
	r->bytes = progress.bytes;
	if (now + REPAIR_STILL_US < *due_us)
		*due_us = now + REPAIR_STILL_US;
	if (!r->has_news || now - r->read_at < REPAIR_STILL_US + (r->read_at - t->started_at))
		return;
	t->renewed = true; /* no failure of its own */
	kubo_cancel(node->worker->options.kubo, t->op);
	*due_us = now;
}

/* Looks at one fetch; *next: when to look again. */
static bool watch(struct node *node, struct task *t, int64_t now, int64_t *next, struct err *err)
{
	int64_t patience = node->worker->policy.patience_us;
	int64_t tell_at = t->started_at + report_delay(node, t);

	if (!t->told_pinning && now >= tell_at) { /* what is done at once is reported once */
		t->told_pinning = true;
		if (!node_report(node, t, COPY_PINNING, err))
			return false;
	}
	if (t->weigh_at <= now) {
		const bool grew = t->grows;

		weigh(node, t, now);
		t->weigh_at = now + patience;
		restart_if_still(node, t, now);
		if (grew && !t->grows && !empty_block_offer(node, t, err))
			return false;
	}
	*next = t->weigh_at;
	if (!t->told_pinning && tell_at < *next)
		*next = tell_at;
	return true;
}

/* For how long it got nothing, as that counts: half at every second try, a quarter at every fourth,
 * and so on.  If all tries had the same time, what needs a little more would never end. */
static int64_t waited(const struct task *t, int64_t now)
{
	unsigned tries = t->copy.attempts;
	int64_t waited_us = now - t->grown_at;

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
	struct task *t, *first = NULL;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->step != TASK_FETCHING || !t->patient || t->grows)
			continue;
		if (!first || goes_before(t, first, now))
			first = t;
	}
	return first;
}

bool node_watch(struct node *node, int64_t *due_us, struct err *err)
{
	const struct worker_policy *policy = &node->worker->policy;
	int64_t now = node_mono_us(node), due = INT64_MAX, next;
	struct task *t;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->step == TASK_REPAIRING)
			watch_repair(node, t, now, &due);
		if (t->step == TASK_REPAIRING && !watch_read_back(node, t, now, &due, err))
			return false;
		if (t->step != TASK_FETCHING)
			continue;
		if (!watch(node, t, now, &next, err))
			return false;
		if (next < due)
			due = next;
	}
	lend_slots(node);
	t = node->n_patient > policy->max_patient ? first_to_go(node, now) : NULL;
	if (t) {
		kubo_cancel(node->worker->options.kubo, t->op);
		due = now;
	}
	*due_us = due;
	return true;
}

static bool has_blocks(const struct node *node, const struct task *t)
{
	struct kubo_progress now = t->progress;

	return now.nodes > 0 ||
	       (kubo_progress(node->worker->options.kubo, t->op, &now) && now.nodes > 0);
}

bool node_is_trying(const struct node *node)
{
	struct task *t;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->holds_slot && (t->step != TASK_FETCHING || !has_blocks(node, t)))
			return true;
	}
	return false;
}

void node_break_off(struct node *node, bool all)
{
	struct task *t;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->step != TASK_FETCHING && t->step != TASK_COUNTING)
			continue;
		if (!all && (t->copy.attempts == 0 ? has_blocks(node, t) : partial_is_growing(t)))
			continue;
		t->renewed = true; /* no failure of its own */
		t->fetch.is_stopped |= node->disk_full;
		kubo_cancel(node->worker->options.kubo, t->op);
	}
}

void node_show_fetches(struct node *node)
{
	struct worker *w = node->worker;
	struct task *t;

	LIST_FOREACH(t, &node->running, running)
	{
		if (t->step != TASK_FETCHING)
			continue;
		if (!t->told_pinning && report_delay(node, t) != LATE_TELL_US)
			continue;
		if (w->n_fetches == w->fetches_cap) {
			w->fetches_cap = w->fetches_cap ? 2 * w->fetches_cap : 32;
			w->fetches = xrealloc(w->fetches, w->fetches_cap * sizeof(w->fetches[0]));
		}
		w->fetches[w->n_fetches++] =
			(struct worker_fetch){ node->peer_no, t->cid, t->progress };
	}
}
