/* unpin.c -- the pre-unpin check (rule R11), and the report of removals that keep failing. */
#include "base/alloc.h"
#include "planning/wanted.h"
#include "role/worker/node.h"

static struct job_run job_of(const struct node *node, const struct task *t, const char *cid)
{
	return (struct job_run){ .job = JOB_UNPIN,
				 .peer = node->peer_no,
				 .subject = slice_str(cid),
				 .at_once =
					 !t->unpin_fails && t->copy.attempts >= JOB_FAILURES_MIN };
}

void unpin_report_failure(struct node *node, struct task *t, const char *reason)
{
	jobs_fail(node->worker->jobs, job_of(node, t, cid_string(&t->cid).text), reason);
	t->unpin_fails = true;
}

void unpin_restore_failure(struct node *node, struct task *t)
{
	if (t->unpin_fails || !copy_was_held(&t->copy))
		return;
	if (copy_backs_off(&t->copy) && t->copy.attempts >= JOB_FAILURES_MIN)
		unpin_report_failure(node, t,
				     arena_printf(node->worker->mem, "%s",
						  copy_trouble(&t->copy).text));
}

void unpin_retry_stuck(struct node *node)
{
	FOR_EACH_TASK (t, &node->journal) {
		if (!t->unpin_fails || t->turn.place != TURN_RETRY)
			continue;
		if (t->copy.failure != FAILURE_UNREACHABLE && t->copy.attempts >= JOB_FAILURES_MIN)
			task_tell(node, t, EVENT(RETRY_AT, .at_us = node_mono_us(node)));
	}
}

void unpin_clear_failure(struct node *node, struct task *t)
{
	if (t->unpin_fails)
		jobs_clear(node->worker->jobs, job_of(node, t, cid_string(&t->cid).text));
	t->unpin_fails = false;
}

/* ---- the pre-unpin check ---- */

void unpin_ask(struct node *node, const struct task *t)
{
	if (node->n_leaving == node->leaving_cap) {
		node->leaving_cap = 2 * node->leaving_cap + CALLS_MAX;
		node->leaving = xrealloc(node->leaving, node->leaving_cap * sizeof(*node->leaving));
	}
	node->leaving[node->n_leaving++] = t->cid;
}

/* NULL: its order has changed since. */
static struct task *leaving(const struct node *node, const struct cid *cid)
{
	struct task *t = journal_find(&node->journal, cid_slice(cid));

	return t && t->step == TASK_CHECKING ? t : NULL;
}

/* Rule R25.  After a failure the next round comes soon, and any round that grants the claim ends the wait. */
static void defer(struct node *node, struct task *t)
{
	t->is_deferred = node->has_deferred = true;
	task_tell(node, t,
		  EVENT(RETRY_AT,
			.at_us = node_mono_us(node) +
				 CLAIM_RESTORE_INTERVALS * node->worker->policy.claim_us));
}

void unpin_resume_deferred(struct node *node, int64_t *due_us)
{
	if (!node->has_deferred)
		return;
	node->has_deferred = false;
	*due_us = node_mono_us(node);
	FOR_EACH_TASK (t, &node->journal) {
		if (t->is_deferred && t->turn.place == TURN_RETRY)
			task_tell(node, t, EVENT(REQUEUE));
		t->is_deferred = false;
	}
}

/* A removal asks for confirmations once in a turn.  If they do not suffice, the copy is reported
 * as still pinned, and a planner orders the removal again later. */
static bool follow_verdict(struct node *node, struct task *t, const struct unpin_check *check,
			   struct err *err)
{
	struct task_event event = { .kind = EVENT_CHECKED, .yes = check->verdict == UNPIN_REMOVE };
	struct witness sole;

	if (check->verdict != UNPIN_KEEP && claim_check(node) != CLAIM_GRANTED) {
		defer(node, t);
		return true;
	}
	if (check->narrows)
		return task_send(node, t, event, err);
	if (check->verdict == UNPIN_CONFIRM && !t->confirmation)
		return confirm_begin(node, t, check->witnesses, check->n_witnesses, err);
	if (check->verdict == UNPIN_REMOVE && confirm_lacks_read(t, check, &sole)) {
		confirm_drop(t);
		return confirm_begin(node, t, &sole, 1, err);
	}
	event.yes &= !confirm_expired(node, t);
	if (event.yes)
		measure_drop(node, cid_slice(&t->cid));
	return task_send(node, t, event, err);
}

static bool check_batch(struct node *node, const struct cid *cids, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct unpin_check *checks = arena_new_array(mem, struct unpin_check, n);

	for (size_t i = 0; i < n; i++) {
		struct task *t = leaving(node, &cids[i]);

		if (t)
			confirm_drop_unfinished(node, t);
		checks[i] = (struct unpin_check){ .cid = cid_slice(&cids[i]) };
		if (t && t->copy.desired)
			checks[i].narrows = t->copy.gen;
		else if (t)
			checks[i].n_confirmed = confirm_results(t, &checks[i].confirmed);
	}
	if (!cluster_check_unpins(node->worker->options.cluster, node->peer_no, checks, n, mem,
				  err))
		return false; /* no answer means no unpin */
	for (size_t i = 0; i < n; i++) {
		struct task *t = leaving(node, &cids[i]);

		if (t && !follow_verdict(node, t, &checks[i], err))
			return false;
	}
	return true;
}

/* A CID with unreadable rows must not delay the others. */
static bool check_each(struct node *node, const struct cid *cids, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		struct task *t = leaving(node, &cids[i]);

		if (t && !check_batch(node, &cids[i], 1, err) && !task_defer(node, t, err))
			return false;
	}
	return true;
}

/* The claim is read first, so that the store which answers is one that the node has witnessed. */
bool node_look_last(struct node *node, struct err *err)
{
	const size_t n = node->n_leaving;
	struct cid *cids;
	bool ok;

	if (n == 0 || claim_check(node) == CLAIM_PENDING)
		return true;
	cids = memcpy(arena_new_array(node->worker->mem, struct cid, n), node->leaving,
		      n * sizeof(*cids));
	node->n_leaving = 0;
	ok = check_batch(node, cids, n, err) ||
	     (row_at_fault(err) && check_each(node, cids, n, err));
	for (size_t i = 0; i < n; i++) {
		struct task *t = leaving(node, &cids[i]);

		if (t)
			task_tell(node, t, EVENT(RETRY_AT, .at_us = node_soon_us(node)));
	}
	return ok;
}
