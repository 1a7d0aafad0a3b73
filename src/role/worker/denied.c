/* denied.c -- the deny list: what it names is not fetched, whenever that was asked for. */
#include "base/log.h"
#include "planning/wanted.h"
#include "role/worker/node.h"

#define JUDGE_TASKS 256 /* in one step */

bool node_is_denied(struct node *node, const struct task *t, const char **why, struct err *err)
{
	struct worker *w = node->worker;
	const struct deny *entry = NULL;

	*why = NULL;
	/* Not read for each fetch where nobody ever denied anything. */
	if (w->deny_changes > 0 &&
	    !cluster_denied(w->options.cluster, &t->cid, w->mem, &entry, err))
		return false;
	if (entry)
		*why = arena_printf(w->mem, "this content is on the deny list%s%.*s",
				    entry->reason.len > 0 ? ": " : "", SLICE_FMT(entry->reason));
	return true;
}

bool worker_watch_deny_list(struct worker *w, struct err *err)
{
	int64_t now = clock_mono_us(w->options.clock);
	uint64_t n;

	if (now < w->deny_at)
		return true;
	w->deny_at = now + w->policy.heartbeat_us;
	if (!cluster_deny_changes(w->options.cluster, &n, err))
		return false;
	if (n == w->deny_changes)
		return true;
	w->deny_changes = n;
	for (unsigned i = 0; i < w->n_nodes; i++)
		w->nodes[i]->judge_again = true;
	return true;
}

bool node_judge(struct node *node, struct task *t, struct err *err)
{
	bool was = t->copy.failure == FAILURE_DENIED && copy_state(&t->copy) == COPY_ERROR;
	const char *why;

	if (!t->copy.desired || t->attempt.to_judge || (t->op && t->step != TASK_FETCHING))
		return true;
	if (!node_is_denied(node, t, &why, err))
		return false;
	if ((why != NULL) == (was && !t->op))
		return true;
	task_tell(node, t, EVENT(JUDGE));
	return true;
}

/* A round ends before the next begins, or a list that changes all the time would keep it from the last tasks. */
int64_t node_judge_tasks(struct node *node)
{
	const int64_t now = node_mono_us(node);
	struct journal *j = &node->journal;
	struct err err;

	if (!j->cursor && node->judge_again) {
		j->cursor = map_first(&j->tasks);
		node->judge_again = false;
	}
	if (j->cursor && now < node->judge_at)
		return node->judge_at;
	for (int i = 0; i < JUDGE_TASKS && j->cursor; i++, j->cursor = map_next(j->cursor)) {
		if (node_judge(node, j->cursor, &err))
			continue;
		if (!row_at_fault(&err)) {
			log_err(LOG_WARN, &err, "cannot read the deny list");
			return node->judge_at = now + node->worker->policy.heartbeat_us;
		}
		/* The task's own fetch asks again. */
		log_err(LOG_ERROR, &err, "skipping an unreadable deny list entry");
	}
	return j->cursor || node->judge_again ? now : INT64_MAX;
}
