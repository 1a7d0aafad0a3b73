/*
 * gc.c -- collections of what no pin holds: compare, drain the node, collect, go on.
 *
 * A collection makes final what was only a slip before: of a copy whose pin somebody took away the
 * blocks are still there.  So the node's pins are compared first, and none is made before what was
 * lost is pinned again or has failed; all else that waits has its try as well, for a while.
 * The comparison finds only the losses that the store does not know.  The others, such as the copies
 * of a node that was past its grace, arrive as assignments, and the collection waits for them too.
 *
 * While a node drains no fetch begins.  Those that get blocks have as long to end as one that gets
 * none; until they have, removals go on.  A node that is lost meanwhile gives it up: the others,
 * which take its copies, must be able to make room.
 *
 * What unfinished fetches have brought is protected during the drain (protect.h).  Where that is impossible, the
 * collection is postponed while the fetch receives blocks.  It runs again without some of that content if it has failed
 * on an undecodable block, or if the node is still nearly full.
 */
#include <assert.h>
#include <stdio.h>

#include "base/counted.h"
#include "base/log.h"
#include "model/room.h"
#include "role/worker/node.h"

#define COMPARING_MAX_US US_PER_H /* and until what was lost is pinned again */

#define RUNS_MAX 4 /* all that may give way does so for the last one */

/* One at a time; what a node does that does not answer keeps no other waiting. */
static bool any_running(const struct worker *w)
{
	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i]->gc.phase != GC_NONE && w->nodes[i]->state == NODE_UP)
			return true;
	return false;
}

/* The one order that stands, if it is for this node; it goes on standing while another collects,
 * which may have begun since it was taken. */
static bool ordered(struct node *node)
{
	struct worker *w = node->worker;
	LOCKED(&w->lock);

	if (any_running(w) || node->peer_no == 0 || w->gc_peer != node->peer_no)
		return false;
	w->gc_peer = 0;
	node->gc.force = w->gc_force;
	node->gc.is_unasked = false;
	return true;
}

static bool has_unprotected_fetch(const struct node *node)
{
	const struct task_view view = node_view(node);

	FOR_EACH_RUNNING (t, node)
		if (partial_is_growing(t) && !partial_may_be_protected(t, &view))
			return !node->gc.force;
	return false;
}

/* A fetch that was interrupted first walks the blocks that it has.  That may take longer than worker.gc_pause. */
static bool has_resuming_fetch(const struct node *node)
{
	FOR_EACH_RUNNING (t, node)
		if (partial_is_growing(t) && partial_walked(t) < t->partial.facts.bytes)
			return true;
	return false;
}

static bool should_begin(struct node *node, int64_t *due_us)
{
	if (ordered(node))
		return true;
	node->gc.force = false;
	if (any_running(node->worker))
		return false;
	if (node->gc.is_postponed)
		return node->gc.until <= node_mono_us(node) && !has_unprotected_fetch(node);
	node->gc.is_unasked = true;
	return !has_resuming_fetch(node) && auto_gc_is_due(node, due_us);
}

static bool postpone(struct node *node, struct err *err)
{
	log_warn("garbage collection on node %u is postponed until a fetch ends whose blocks its "
		 "MFS cannot protect; "
		 "`pinfold node gc --force` deletes them",
		 node->peer_no);
	node->gc.phase = GC_NONE;
	node->gc.is_postponed = true;
	protect_reset(node);
	FOR_EACH_RUNNING (t, node)
		if (!task_send(node, t, EVENT(UNPROTECTED), err))
			return false;
	return true;
}

static void compare_first(struct node *node)
{
	log_info("garbage collection on node %u: checking its pins first", node->peer_no);
	node->gc.phase = GC_COMPARING;
	node->gc.is_postponed = false;
	node->gc.removed = node->gc.runs = 0;
	node->gc.until = node_mono_us(node) + COMPARING_MAX_US;
	node->gc.compared_at = 0;
	node->compare_at = 0;
	inventory_hurry(node);
	sharing_begin(node);
}

/* Fetches go on meanwhile. */
static void wait_for_claim(struct node *node)
{
	node->gc.phase = GC_COMPARING;
	node->gc.until = node_mono_us(node) + COMPARING_MAX_US;
}

/* With a count that is too low, a collection would delete the blocks of a lost pin. */
static void assert_counts(struct node *node)
{
	struct task_counts counts = { 0 };

	FOR_EACH_TASK (t, &node->journal) {
		counts.rescue += t->pin.rescue;
		counts.untried += t->pin.untried;
		counts.missing += t->pin.missing;
		counts.damaged += task_is_damaged(t);
	}
	assert(counts.rescue == node->counts.rescue);
	assert(counts.untried == node->counts.untried);
	assert(counts.missing == node->counts.missing);
	assert(counts.damaged == node->counts.damaged);
}

/* Is all that the comparison found pinned again, as far as it can be, and has all else that waited
 * had its try? */
static bool has_compared(const struct node *node)
{
	if (node->gc.compared_at == 0 || node->counts.rescue > 0 ||
	    atomic_load(&node->gc.loans) > 0)
		return false;
	if (node->sharing.phase != SHARING_DONE || claim_is_awaited(node))
		return false;
	if (node->counts.untried > 0 || node->syncing) /* the store may have more of them */
		return false;
	return node->gc.compared_at + node->worker->policy.stall_us <= node_mono_us(node) ||
	       (node->turn.n_fresh == 0 && !node_is_trying(node));
}

/* Fetches that get something may go on for as long as one without may. */
static void drain(struct node *node)
{
	log_info("garbage collection on node %u: waiting for its fetches to finish", node->peer_no);
	node->gc.phase = GC_DRAINING;
	node->gc.until = node_mono_us(node) + node->worker->policy.stall_us;
	node->protection.cp_refused = false;
	protect_reset(node);
	node_break_off(node, false);
}

void gc_restore_failure(struct node *node, const char *error)
{
	if (*error && node->gc.ended_at == 0)
		jobs_fail(node->worker->jobs, node_job(node, JOB_COLLECTION), error);
}

/* `error` is NULL after a success. */
static void end(struct node *node, const char *error)
{
	if (error)
		jobs_fail(node->worker->jobs, node_job(node, JOB_COLLECTION), error);
	else
		jobs_clear(node->worker->jobs, node_job(node, JOB_COLLECTION));
	(void)snprintf(node->gc.error, sizeof(node->gc.error), "%s", error ? error : "");
	if (strcmp(node->scrub.state.gc_error, node->gc.error) != 0) {
		memcpy(node->scrub.state.gc_error, node->gc.error, sizeof(node->gc.error));
		node->scrub.changed = node->news = true;
	}
	node->gc.phase = GC_NONE;
	node->gc.failed = error != NULL;
	node->gc.collected = node->gc.removed;
	node->gc.ended_at = node_wall_us(node); /* the next one that is due comes later, too */
	protect_reset(node);
}

static void give_up(struct node *node, const char *why)
{
	log_warn("garbage collection on node %u was skipped: %s", node->peer_no, why);
	end(node, arena_printf(node->worker->mem, "it was skipped: %s", why));
}

/* The inventory check has found a foreign pin, say, or a new removal can still be undone. */
static void call_off(struct node *node)
{
	log_info("garbage collection on node %u is no longer due", node->peer_no);
	node->gc.phase = GC_NONE;
	protect_reset(node);
}

/* The part of a collection in which nothing is held up yet. */
static void step_comparing(struct node *node, int64_t *due_us)
{
	int64_t now = node_mono_us(node);
	int64_t tried_at = node->gc.compared_at + node->worker->policy.stall_us;

	if (node->sharing.phase == SHARING_DONE && node->sharing.sharer > 0) {
		give_up(node, arena_printf(node->worker->mem,
					   "it shares its block store with node %u, whose content "
					   "it would delete; run `pinfold node check`",
					   node->sharing.sharer));
	} else if (has_compared(node)) {
		drain(node);
		sooner(due_us, now);
	} else if (node->gc.until <= now && node->counts.untried > 0 && node->disk_full) {
		give_up(node,
			"its disk is too full to restore lost pins, whose blocks a collection "
			"would delete; free some space on it");
	} else if (node->gc.until <= now && claim_is_awaited(node)) {
		give_up(node, "the claim on the node could not be checked in time");
	} else if (node->gc.until <= now) {
		give_up(node,
			"the inventory check or the repair of lost pins did not finish in time");
	} else {
		sooner(due_us, node->gc.until);
		if (node->gc.compared_at > 0 && tried_at > now)
			sooner(due_us, tried_at);
	}
}

static const char *advice(const struct node *node)
{
	if (node->counts.damaged > 0)
		return "; Kubo cannot collect while a damaged pin lacks an inner block, so repair "
		       "or remove such pins";
	if (node->protection.n > 0 && !node->gc.force)
		return "; if unfinished content causes this, `pinfold node gc --force` deletes it";
	return "";
}

/* Kubo says nothing while it walks the pins.  A run is never aborted, because a large node may need that long. */
static bool start_run(struct node *node, struct err *err)
{
	const struct job_run run = { .job = JOB_COMMAND,
				     .peer = node->peer_no,
				     .subject = SLICE_LIT("repo/gc") };

	if (!node_call(node, (struct kubo_op){ .kind = KUBO_REPO_GC }, &node->gc.op, err))
		return false;
	assert(!node->gc.work);
	node->gc.work = jobs_begin(node->worker->jobs, run, 3 * node->gc.last_run_us);
	node->gc.heard_bytes = 0;
	return true;
}

static bool step_draining(struct node *node, int64_t *due_us, struct err *err)
{
	enum claim_result claim;

	if (node->protection.error[0]) {
		give_up(node, arena_printf(node->worker->mem, "%s%s", node->protection.error,
					   advice(node)));
		return true;
	}
	if (has_unprotected_fetch(node))
		return postpone(node, err);
	if (!protect_is_ready(node))
		return true;
	if (node_is_due(node, node->gc.until, due_us))
		node_break_off(node, true);
	if (node->n_calls > 0 || node->n_leaving > 0)
		return true;
	claim = claim_check(node);
	if (claim == CLAIM_REFUSED)
		give_up(node, claim_refusal(node));
	if (claim == CLAIM_DEFERRED)
		wait_for_claim(node);
	if (claim != CLAIM_GRANTED)
		return true;
	if (node->gc.is_unasked && node->gc.runs == 0 && !auto_gc_is_still_due(node)) {
		call_off(node);
		return true;
	}
	assert_counts(node);
	assert(node->counts.untried == 0);
	node->gc.phase = GC_RUNNING;
	return start_run(node, err);
}

static void watch_run(struct node *node)
{
	struct kubo_progress progress;

	if (!kubo_progress(node->worker->options.kubo, node->gc.op, &progress) ||
	    progress.bytes == node->gc.heard_bytes)
		return;
	node->gc.heard_bytes = progress.bytes;
	job_work_progress(node->gc.work);
}

bool gc_step(struct node *node, int64_t *due_us, struct err *err)
{
	if (node->state != NODE_UP &&
	    (node->gc.phase == GC_COMPARING || node->gc.phase == GC_DRAINING))
		give_up(node, "the node is unreachable");
	if (node->state != NODE_UP)
		return true;
	/* A loss that turns up during the drain cannot be fetched, so the collection begins again. */
	if (node->gc.phase == GC_DRAINING
		    ? node->counts.untried > 0
		    : node->gc.phase == GC_NONE && should_begin(node, due_us)) {
		assert_counts(node);
		compare_first(node);
		sooner(due_us, node_mono_us(node)); /* this step's comparison has been */
		return true;
	}
	if (node->gc.phase == GC_RUNNING)
		watch_run(node);
	if (node->gc.phase == GC_COMPARING)
		step_comparing(node, due_us);
	return node->gc.phase != GC_DRAINING || step_draining(node, due_us, err);
}

/* Kubo names the block but not its pin, so all copies are read (rule R18).  That is not repeated for the same error. */
static void find_damage(struct node *node, const struct kubo_done *done)
{
	if (done->outcome == KUBO_CORRUPT)
		scrub_note_corrupt(node, true);
	if (slice_starts_with(slice_str(node->gc.error), done->text) || node->scrub.ordered)
		return;
	scrub_restart(node);
	node->scrub.ordered = true;
}

static void after_failure(struct node *node, const struct kubo_done *done)
{
	if (done->http_status == 200 && !node_trouble(done->outcome) &&
	    protect_drop_undecodable(node, done->undecodable)) {
		log_info("garbage collection on node %u has failed, and runs again if unfinished "
			 "content is the cause: %s",
			 node->peer_no, done->text);
		node->gc.phase = GC_DRAINING;
		return;
	}
	log_warn("garbage collection on node %u failed: %s%s", node->peer_no, done->text,
		 advice(node));
	if (done->outcome == KUBO_CORRUPT || done->outcome == KUBO_NOT_LOCAL)
		find_damage(node, done);
	end(node, arena_printf(node->worker->mem, "%s%s", done->text, advice(node)));
}

static void after_measuring(struct node *node, bool is_measured)
{
	const uint64_t mark = room_nearly_full(node->capacity_bytes);
	const bool is_nearly_full = is_measured && mark > 0 && node->used_bytes >= mark;

	if (is_nearly_full &&
	    protect_give_way(node, node->gc.runs + 1 < RUNS_MAX ? node->used_bytes - mark + 1
								: UINT64_MAX)) {
		log_info("node %u is still nearly full, so unfinished content gives way",
			 node->peer_no);
		node->gc.phase = GC_DRAINING;
		return;
	}
	log_info("garbage collection on node %u: %s removed", node->peer_no,
		 counted(node->gc.removed, "block").text);
	node->news = true;
	end(node, NULL);
}

bool gc_done(struct node *node, const struct kubo_done *done, struct err *err)
{
	node->gc.op = 0;
	if (done->kind == KUBO_REPO_STAT) {
		after_measuring(node, done->outcome == KUBO_OK);
		return true;
	}
	job_work_end(TAKE(node->gc.work));
	node->heartbeat_at = 0; /* its space is news */
	if (done->outcome != KUBO_OK) {
		after_failure(node, done);
		return true;
	}
	node->gc.last_run_us = done->took_us;
	node->gc.removed += done->collected;
	if (node->gc.runs++ == 0 && node->gc.removed >= node->sharing.n_blocks)
		node->gc.removed -= node->sharing.n_blocks; /* its own test blocks */
	protect_collected(node);
	space_collected(node);
	repair_reconsider(node);
	if (node->counts.damaged == 0 && !node->scrub.state.again && !node->scrub.state.running)
		scrub_note_corrupt(node, false); /* no pin is known to hold one */
	if (node_call(node, (struct kubo_op){ .kind = KUBO_REPO_STAT }, &node->gc.op, err))
		return true;
	after_measuring(node, false);
	return false;
}
