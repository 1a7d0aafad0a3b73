/*
 * repair.c -- repairs a copy whose blocks are missing or corrupt, without touching its pin.
 *
 * An export with network access fetches what is missing and checks all hashes.  Kubo never replaces a
 * corrupt block, and deletes a pinned one only in repo/verify, which reads the whole repository.  One
 * such run serves all copies.  It would also delete good blocks that it fails to read, so a run that
 * deletes nothing comes first.  A copy that keeps failing is replaced on another node by the planner.
 *
 * A corrupt block still has most of its bytes, and the blocks below it stay reachable.  So none is
 * deleted until sources.c has found each on another node.  While the drop is refused, the copies that
 * need it are replaced at once.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/counted.h"
#include "base/log.h"
#include "role/worker/node.h"

#define DROP_PAUSE       4          /* times as long as the last run took, until the next */
#define REFUSED_PAUSE_US US_PER_DAY /* at most, of drop_pause_us */

#define NO_SOURCE                                                                                \
	"kept, as a corrupt block has no other source; to go on, run `ipfs repo verify --drop` " \
	"on the node"
#define UNREADABLE "kept, as the node has unreadable blocks; see the runbook PinfoldCopiesDamaged"
#define DROP_FAILS "kept, as the node cannot delete corrupt blocks"

void repair_set_error(struct task *t, const char *text)
{
	struct slice rest = t->copy.error;
	char head[TASK_ERROR_MAX + 1], error[TASK_ERROR_MAX + 1];
	struct slice damage;

	if (!copy_is_damaged(&t->copy)) {
		task_set_error(t, slice_str(text));
		return;
	}
	damage = slice_cut(&rest, ';');
	(void)snprintf(head, sizeof(head), "%.*s%s", SLICE_FMT(damage), *text ? "; " : "");
	task_join_error(error, head, text);
	task_set_error(t, slice_str(error));
}

void repair_count(struct node *node, struct task *t)
{
	node->counts.damaged -= t->damaged;
	t->damaged = t->copy.desired && copy_is_damaged(&t->copy);
	node->counts.damaged += t->damaged;
	if (t->damaged || !t->copy.desired)
		node_set_missing(node, t, false);
}

/* No collection begins before the next attempt, and an ordered check waits for it. */
static void await_attempt(struct node *node, struct task *t)
{
	node->counts.rescue += !t->rescue;
	t->rescue = true;
}

void repair_mark(struct node *node, struct task *t, const char *damage)
{
	char error[TASK_ERROR_MAX + 1], text[CID_TEXT_MAX];

	cid_text(&t->cid, 0, text);
	log_warn("the copy of %s on node %u is damaged: %s", text, node->peer_no, damage);
	(void)snprintf(error, sizeof(error), "%s%s", copy_check_prefix(CHECK_DAMAGED), damage);
	task_set_error(t, slice_str(error));
	repair_count(node, t);
}

const char *repair_block_damage(const struct kubo_done *check, struct arena *mem)
{
	const char *what = check->outcome == KUBO_CORRUPT ? "corrupt"
			   : check->check.unreadable      ? "unreadable"
							  : "missing";

	return arena_printf(mem, "block %.100s is %s", check->check.block, what);
}

bool repair_add(struct node *node, const struct bus_msg *assignment, const char *damage,
		struct err *err)
{
	struct task *t;

	node_assign(node, assignment);
	t = journal_find(&node->journal, assignment->cid);
	repair_mark(node, t, damage);
	t->copy.failure = FAILURE_OTHER;
	t->copy.failing_since = node_wall_us(node);
	t->copy.next_at = 0;
	await_attempt(node, t);
	return node_report(node, t, COPY_ERROR, err);
}

bool repair_is_due(const struct node *node, const struct task *t)
{
	return t->damaged || (node->scrub.state.has_corrupt && !t->checked) ||
	       repair_reads_first(t);
}

bool repair_reads_first(const struct task *t)
{
	if (t->damaged || t->checked)
		return false;
	return t->read_first && t->copy.state != COPY_PINNED;
}

/* A repair is otherwise silent until it ends.  The status would go on naming the obstacle of the previous
 * attempt, and the relay would send no blocks. */
static bool report_resumed(struct node *node, struct task *t, struct err *err)
{
	switch (t->copy.failure) {
	case FAILURE_DENIED: /* those attempts are no reason to replace the copy */
		t->copy.attempts = 0;
		t->copy.failing_since = node_wall_us(node);
		break;
	case FAILURE_NO_SPACE:
	case FAILURE_UNREACHABLE:
	case FAILURE_REFUSED:
		break;
	default:
		return true;
	}
	t->copy.failure = FAILURE_OTHER;
	t->copy.next_at = 0;
	t->partial.facts.limit = FETCH_LIMIT_NONE;
	repair_set_error(t, "");
	return node_report(node, t, COPY_ERROR, err);
}

bool repair_begin(struct node *node, struct task *t, struct err *err)
{
	const struct worker_policy *policy = &node->worker->policy;
	char text[CID_TEXT_MAX];
	const char *denied = NULL;
	const bool lacks_slot = node->n_repairing >= REPAIR_CALLS && !repair_reads_first(t);

	if (t->damaged && !node_is_denied(node, t, &denied, err))
		return false;
	if (denied)
		return node_fail(node, t, FAILURE_DENIED, denied, err);
	if (t->damaged && node_cannot_write(node))
		return node_fail(node, t, FAILURE_NO_SPACE, space_refusal(node), err);
	t->to_judge = false;
	if (lacks_slot || node_gc_holds(node)) {
		node_retry_at(node, t, node_mono_us(node) + policy->retry.min_us);
		return true;
	}
	if (t->damaged && !report_resumed(node, t, err))
		return false;
	node_dial_origins(node, t);
	scrub_target(&t->cid, (enum pin_mode)t->copy.mode, text);
	if (!node_start(node, t, TASK_REPAIRING,
			(struct kubo_op){ .kind = KUBO_DAG_EXPORT,
					  .cid = text,
					  .online = t->damaged,
					  .stall_us = policy->stall_us },
			err))
		return false;
	node->n_repairing++;
	t->started_at = node_mono_us(node);
	t->repair = (struct task_repair){ .had_request = t->repair.had_request,
					  .read_at = t->started_at };
	return true;
}

/* Fails as if for the last time, so that the planner replaces the copy now.  It is still retried. */
static bool give_up(struct node *node, struct task *t, const char *why, struct err *err)
{
	if (t->copy.attempts < COPY_FAILED_ATTEMPTS) {
		t->copy.attempts = COPY_FAILED_ATTEMPTS - 1;
		scrub_soon(node);
	}
	return node_fail(node, t, FAILURE_OTHER, why, err);
}

bool repair_done(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	char text[CID_TEXT_MAX];

	t->repair.had_request = false;
	/* Only the last of several breaks in a row comes here, and each may have crashed Kubo. */
	if (node_trouble(done->outcome)) {
		if (!t->damaged)
			repair_mark(node, t, READ_BREAKS);
		return give_up(node, t, done->text, err);
	}
	/* Content that Kubo cannot export is not checked, as in a scrub. */
	t->checked = done->outcome == KUBO_OK ||
		     (!t->damaged && !done->check.block && done->outcome != KUBO_CANCELED);
	t->is_intact = done->outcome == KUBO_OK;
	if (done->outcome == KUBO_OK)
		recent_note(&node->scrub.queue, &t->cid, (enum pin_mode)t->copy.mode, RECENT_WHOLE,
			    node_mono_us(node));
	if (t->checked && !t->damaged)
		return node_begin(node, t, err);
	if (!t->damaged && done->check.block)
		repair_mark(node, t, repair_block_damage(done, node->worker->mem));
	if (done->outcome == KUBO_CORRUPT)
		scrub_note_corrupt(node, true);
	if (done->outcome != KUBO_OK && t->copy.attempts + 1 == COPY_FAILED_ATTEMPTS)
		scrub_soon(node);
	if (done->outcome == KUBO_OK) {
		cid_text(&t->cid, 0, text);
		log_info("the copy of %s on node %u is repaired", text, node->peer_no);
		node->scrub.counts.repaired++;
		t->repaired = true;
		task_set_error(t, (struct slice){ 0 });
		repair_count(node, t);
		return node_begin(node, t, err);
	}
	if (done->outcome == KUBO_STALLED)
		return node_fail(node, t, FAILURE_STALLED, "no provider sends a missing block",
				 err);
	if (done->outcome != KUBO_CORRUPT)
		return node_fail_call(node, t, done, err);
	if (!kubo_can_drop_blocks(node->agent))
		return give_up(node, t, "this Kubo is too old to delete a corrupt block", err);
	node->drop_wanted = true;
	if (node->drop_refusal)
		return give_up(node, t, node->drop_refusal, err);
	return node_fail(node, t, FAILURE_OTHER, "waiting for Kubo to delete corrupt blocks", err);
}

void repair_leftover(struct node *node)
{
	scrub_note_corrupt(node, true);
	node->drop_wanted |= kubo_can_drop_blocks(node->agent);
}

void worker_note_corrupt(const struct worker_loan *loan)
{
	if (loan->node)
		loan->node->corruption_noted = true;
}

void repair_hurry(struct node *node, struct task *t)
{
	if (!t->damaged)
		return;
	await_attempt(node, t);
	if (t->op)
		return;
	t->copy.next_at = 0;
	node_queue(node, t);
}

bool repair_step(struct node *node, int64_t *due_us, struct err *err)
{
	if (atomic_exchange(&node->corruption_noted, false))
		repair_leftover(node);
	if (!node->drop_wanted || node->drop_op || node->sources)
		return true;
	if (node->state != NODE_UP || node_gc_holds(node))
		return true;
	if (node_mono_us(node) < node->drop_at) {
		*due_us = node->drop_at < *due_us ? node->drop_at : *due_us;
		return true;
	}
	node->drop_wanted = false;
	log_info("node %u reads its repository to delete corrupt blocks", node->peer_no);
	return node_call(node, NULL, (struct kubo_op){ .kind = KUBO_REPO_VERIFY }, &node->drop_op,
			 err);
}

static void hurry(void *node, struct task *t)
{
	repair_hurry(node, t);
}

/* Each run reads the whole repository, so the pause doubles for as long as the cause lasts. */
static void lengthen_pause(struct node *node)
{
	node->drop_pause_us = 2 * node->drop_pause_us + node->worker->policy.retry.min_us;
	if (node->drop_pause_us > REFUSED_PAUSE_US)
		node->drop_pause_us = REFUSED_PAUSE_US;
	node->drop_at += node->drop_pause_us;
}

static void refuse_drop(struct node *node, const char *why)
{
	const bool is_new = !node->drop_refusal;

	node->drop_refusal = why;
	lengthen_pause(node);
	if (is_new)
		journal_each(&node->journal, hurry, node);
}

static void end_refusal(struct node *node)
{
	node->drop_refusal = NULL;
	node->drop_pause_us = 0;
}

void repair_reconsider(struct node *node)
{
	if (!node->drop_refusal)
		return;
	node->drop_at -= node->drop_pause_us;
	end_refusal(node);
	journal_each(&node->journal, hurry, node);
}

void repair_sources_known(struct node *node, const struct cid *lacking, size_t n)
{
	char text[CID_TEXT_MAX];
	struct err err;

	if (n > 0) {
		cid_text(&lacking[0], 0, text);
		log_warn(
			"node %u keeps its corrupt blocks, because no other node has %zu of them, "
			"such as %s; to delete them all, run `ipfs repo verify --drop` on the node",
			node->peer_no, n, text);
		refuse_drop(node, NO_SOURCE);
		return;
	}
	node->drop_refusal = NULL; /* its pause stays, because the deletion may fail again */
	if (node->state != NODE_UP || node_gc_holds(node)) {
		node->drop_wanted = true;
		return;
	}
	node->dropping =
		node_call(node, NULL, (struct kubo_op){ .kind = KUBO_REPO_VERIFY, .drop = true },
			  &node->drop_op, &err);
	if (!node->dropping)
		log_err(LOG_WARN, &err, "cannot delete corrupt blocks");
}

/* True if it has found bad blocks. */
static bool follow_dry_run(struct node *node, const struct kubo_verified *found)
{
	if (found->unreadable > 0) {
		log_warn("node %u cannot read %s; corrupt blocks are kept, because Kubo would "
			 "delete both",
			 node->peer_no, counted(found->unreadable, "block").text);
		refuse_drop(node, UNREADABLE);
	} else if (found->corrupt > 0 && !sources_begin(node, found)) {
		log_warn(
			"node %u keeps its %" PRIu64
			" corrupt blocks, which are too many to look for on other nodes; to delete "
			"them all, run `ipfs repo verify --drop` on the node",
			node->peer_no, found->corrupt);
		refuse_drop(node, NO_SOURCE);
	}
	return found->corrupt + found->unreadable > 0;
}

/* It is tried again even if no copy waits for it any more, so that its report ends with its cause. */
static void fail_drop(struct node *node, const struct kubo_done *done)
{
	log_warn("node %u cannot delete its corrupt blocks: %s", node->peer_no, done->text);
	node->drop_found = false;
	node->drop_wanted = true;
	if (node_trouble(done->outcome)) {
		lengthen_pause(node);
		return;
	}
	jobs_fail(node->worker->jobs, node_job(node, JOB_DROP), done->text);
	refuse_drop(node, DROP_FAILS);
}

void repair_dropped(struct node *node, const struct kubo_done *done)
{
	const bool dropped_before = node->drop_found, dropping = node->dropping;
	const uint64_t deleted = dropping ? done->verified.corrupt + done->verified.unreadable : 0;

	node->drop_op = 0;
	node->dropping = false;
	node->drop_at = node_mono_us(node) + DROP_PAUSE * done->took_us;
	if (done->outcome != KUBO_OK) {
		fail_drop(node, done);
		return;
	}
	if (!dropping && follow_dry_run(node, &done->verified))
		return;
	end_refusal(node);
	scrub_note_corrupt(node, false);
	jobs_clear(node->worker->jobs, node_job(node, JOB_DROP));
	node->drop_found = deleted > 0;
	if (node->drop_found)
		log_info("node %u has deleted %" PRIu64 " corrupt blocks", node->peer_no, deleted);
	/* A repair that ran beside the run before may have met a block just before it was deleted. */
	else if (!dropped_before)
		return;
	if (deleted > 0) {
		recent_forget(&node->scrub.queue, NULL);
		scrub_soon(node);
	}
	node->drop_wanted = false; /* the repairs ask again if they must */
	journal_each(&node->journal, hurry, node);
}
