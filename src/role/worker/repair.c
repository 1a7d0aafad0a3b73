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

bool repair_step(struct node *node, int64_t *due_us, struct err *err)
{
	if (atomic_exchange(&node->corruption_noted, false))
		repair_leftover(node);
	if (!node->drop_wanted || node->drop_op || node->sources)
		return true;
	if (node->state != NODE_UP || node_gc_holds(node))
		return true;
	if (!node_is_due(node, node->drop_at, due_us))
		return true;
	node->drop_wanted = false;
	log_info("node %u reads its repository to delete corrupt blocks", node->peer_no);
	return node_call(node, (struct kubo_op){ .kind = KUBO_REPO_VERIFY }, &node->drop_op, err);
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
		node_tell_all(node, EVENT_HURRY);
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
	node_tell_all(node, EVENT_HURRY);
}

void repair_sources_known(struct node *node, const struct cid *lacking, size_t n)
{
	struct err err;

	if (n > 0) {
		log_warn(
			"node %u keeps its corrupt blocks, because no other node has %zu of them, "
			"such as %s; to delete them all, run `ipfs repo verify --drop` on the node",
			node->peer_no, n, cid_string(&lacking[0]).text);
		refuse_drop(node, NO_SOURCE);
		return;
	}
	node->drop_refusal = NULL; /* its pause stays, because the deletion may fail again */
	if (node->state != NODE_UP || node_gc_holds(node)) {
		node->drop_wanted = true;
		return;
	}
	node->dropping = node_call(node, (struct kubo_op){ .kind = KUBO_REPO_VERIFY, .drop = true },
				   &node->drop_op, &err);
	if (!node->dropping)
		log_err(LOG_WARN, &err, "cannot delete corrupt blocks");
}

/* True if it has found bad blocks. */
static bool follow_dry_run(struct node *node, const struct kubo_verified *found)
{
	scrub_count_corrupt(node, found->corrupt + found->unreadable);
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
	node_tell_all(node, EVENT_HURRY);
}
