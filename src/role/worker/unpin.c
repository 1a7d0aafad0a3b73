/* unpin.c -- the steps of a task that removes a copy, and the pre-unpin check (rule R11). */
#include "kubo/classify.h"
#include "planning/wanted.h"
#include "role/worker/carry.h"
#include "role/worker/pin_name.h"

static struct job_run job_of(const struct node *node, const struct task *t, char text[CID_TEXT_MAX])
{
	return (struct job_run){ .job = JOB_UNPIN,
				 .peer = node->peer_no,
				 .subject = SLICE_OF(text, cid_text(&t->cid, 0, text)),
				 .at_once =
					 !t->unpin_fails && t->copy.attempts >= JOB_FAILURES_MIN };
}

/* A tenant can pin and remove a CID that Kubo refuses to look up.  Such a copy takes no space. */
void unpin_report_failure(struct node *node, struct task *t, const char *reason)
{
	char text[CID_TEXT_MAX];

	if (t->step == TASK_PROBING && !copy_was_held(&t->copy))
		return;
	jobs_fail(node->worker->jobs, job_of(node, t, text), reason);
	t->unpin_fails = true;
}

void unpin_restore_failure(struct node *node, struct task *t)
{
	if (t->unpin_fails || !copy_was_held(&t->copy))
		return;
	if (copy_backs_off(&t->copy) && t->copy.attempts >= JOB_FAILURES_MIN)
		unpin_report_failure(
			node, t, arena_printf(node->worker->mem, "%.*s", SLICE_FMT(t->copy.error)));
}

static void retry_now(void *node, struct task *t)
{
	if (!t->unpin_fails || t->turn.place != TURN_RETRY ||
	    t->copy.failure == FAILURE_UNREACHABLE)
		return;
	if (t->copy.attempts >= JOB_FAILURES_MIN)
		node_retry_at(node, t, node_mono_us(node));
}

void unpin_retry_stuck(struct node *node)
{
	journal_each(&node->journal, retry_now, node);
}

void unpin_clear_failure(struct node *node, struct task *t)
{
	char text[CID_TEXT_MAX];

	if (t->unpin_fails)
		jobs_clear(node->worker->jobs, job_of(node, t, text));
	t->unpin_fails = false;
}

/* Our pin is gone.  The user's own that it hid, if any, comes back. */
static bool removed(struct node *node, struct task *t, struct err *err)
{
	if (!t->owed)
		return task_settle(node, t, COPY_UNPINNED, err);
	return node_start(node, t, TASK_RESTORING,
			  (struct kubo_op){ .kind = KUBO_PIN_ADD,
					    .type = KUBO_DIRECT,
					    .name = t->hidden,
					    .stall_us = node->worker->policy.stall_us },
			  err);
}

/* Only a pin that Kubo has just listed is checked, so a refusal can report it as pinned. */
void node_ask_to_remove(struct node *node, struct task *t, const struct kubo_pin *pin)
{
	struct arena *mem = node->worker->mem;

	if (node_owns_pin(node, pin))
		task_hide_pin(t, pin_name_hidden(node->worker->pin_name, pin->name));
	node->leaving = arena_grow(mem, node->leaving, node->n_leaving, &node->leaving_cap,
				   sizeof(*node->leaving));
	node->leaving[node->n_leaving++] = t->cid;
}

static bool has_only_root(const struct task *t)
{
	return t->probed == KUBO_DIRECT && t->copy.mode != PIN_DIRECT &&
	       cid_codec(&t->cid) != CODEC_RAW;
}

static bool size_is_of_other_mode(const struct task *t)
{
	if (copy_stated_holding(&t->copy) == HOLDS_ROOT)
		return task_probed_holding(t) == HOLDS_DAG;
	return has_only_root(t);
}

static bool remove_pin(struct node *node, struct task *t, bool wanted, struct err *err)
{
	if (wanted) { /* the report makes a planner decide again (R9) */
		if (has_only_root(t) && !copy_is_damaged(&t->copy))
			task_set_error(t, SLICE_LIT(ONLY_ROOT_TEXT));
		else if (slice_starts_with(t->copy.error, ONLY_ROOT_TEXT))
			task_set_error(t, (struct slice){ 0 });
		if (size_is_of_other_mode(t))
			t->copy.size = 0;
		copy_set_holding(&t->copy, task_probed_holding(t));
		if (!node_report(node, t, COPY_PINNED, err))
			return false;
		measure_survivor(node, &t->cid, &t->copy);
		node_forget(node, t);
		return true;
	}
	measure_drop(node, cid_slice(&t->cid));
	/* It is set before the call, because a new order may arrive before the answer. */
	t->owed = t->hidden != NULL;
	return node_start(node, t, TASK_REMOVING, (struct kubo_op){ .kind = KUBO_PIN_RM }, err);
}

bool unpin_probed(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	bool there = done->outcome == KUBO_OK;
	bool owned =
		there && (node_owns_pin(node, &done->pin) || node->worker->policy.take_adopted);

	if (there && !owned &&
	    !cluster_owns_pin(node->worker->options.cluster, cid_slice(&t->cid),
			      slice_str(node->peer_id), slice_str(done->pin.name), &owned, err))
		return false;
	if (there && !owned) {
		t->copy.adopted = true;
		return task_settle(node, t, COPY_UNPINNED, err);
	}
	/* pin/rm would take a direct pin too: whose is it? */
	if (done->outcome == KUBO_NOT_PINNED && t->probed == KUBO_RECURSIVE)
		return task_probe(node, t, KUBO_DIRECT, err);
	/* This cancels a fetch, which may still end.  With the size of an earlier pin, the inventory check
	 * would take that for a new pin. */
	if (done->outcome == KUBO_NOT_PINNED && t->copy.state == COPY_PINNING)
		t->copy.size = 0;
	if (done->outcome == KUBO_NOT_PINNED) /* what a user pins now is not ours to remove */
		return removed(node, t, err);
	if (!there && kubo_is_blocked(done->text) && !copy_was_held(&t->copy))
		return removed(node, t, err); /* the same deny list has refused its fetch */
	if (!there)
		return node_fail_call(node, t, done, err);
	node_ask_to_remove(node, t, &done->pin);
	return true;
}

bool unpin_removed(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	if (done->outcome != KUBO_OK && done->outcome != KUBO_NOT_PINNED)
		return node_fail_call(node, t, done, err);
	if (done->outcome == KUBO_OK)
		space_add_removed(node, t);
	return removed(node, t, err);
}

bool unpin_restored(struct node *node, struct task *t, const struct kubo_done *done,
		    struct err *err)
{
	if (done->outcome == KUBO_OK || done->outcome == KUBO_ALREADY_PINNED)
		return task_settle(node, t, COPY_UNPINNED, err);
	return node_fail_call(node, t, done, err); /* comes back here */
}

/* ---- the pre-unpin check ---- */

/* NULL: its order has changed since. */
static struct task *leaving(const struct node *node, const struct cid *cid)
{
	struct task *t = journal_find(&node->journal, cid_slice(cid));

	if (!t || t->turn.place != TURN_RUNNING)
		return NULL;
	return !t->op && t->step != TASK_CONFIRMING ? t : NULL;
}

/* A removal asks for confirmations once in a turn.  If they do not suffice, the copy is reported
 * as still pinned, and a planner orders the removal again later. */
static bool follow_verdict(struct node *node, struct task *t, const struct unpin_check *check,
			   struct err *err)
{
	struct witness sole;

	if (check->narrows)
		return narrow_decided(node, t, check->verdict == UNPIN_REMOVE, err);
	if (check->verdict == UNPIN_CONFIRM && !t->confirmation)
		return confirm_begin(node, t, check->witnesses, check->n_witnesses, err);
	if (check->verdict == UNPIN_REMOVE && confirm_lacks_read(t, check, &sole)) {
		confirm_drop(t);
		return confirm_begin(node, t, &sole, 1, err);
	}
	return remove_pin(node, t, check->verdict != UNPIN_REMOVE || confirm_expired(node, t), err);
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

bool node_look_last(struct node *node, struct err *err)
{
	const struct cid *cids = node->leaving;
	size_t n = node->n_leaving;
	bool ok;

	node->leaving = NULL;
	node->n_leaving = node->leaving_cap = 0;
	if (n == 0)
		return true;
	ok = check_batch(node, cids, n, err) ||
	     (row_at_fault(err) && check_each(node, cids, n, err));
	for (size_t i = 0; i < n; i++) {
		struct task *t = leaving(node, &cids[i]);

		if (t)
			node_put_back(node, t);
	}
	return ok;
}
