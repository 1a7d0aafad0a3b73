/*
 * space.c -- notices that a node's disk is full, and counts what failed fetches and removed pins
 * leave on it.
 *
 * Kubo's free space is only the distance to its StorageMax.  Its errors may quote a tenant's content,
 * so they only prompt a test: a node is full while a test block cannot be written.  Meanwhile it reports no free space, and its
 * fetches fail at once, so that the planner moves them.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "model/heap_text.h"
#include "role/worker/node.h"

#define DOUBT_PAUSE_US (10 * US_PER_MIN)
#define LEFTOVERS_MAX  1000 /* owners in one report */

static void set_full(struct node *node)
{
	if (node->disk_full)
		return;
	log_warn("the disk of node %u is full; it gets no new copies until it can be written again",
		 node->peer_no);
	node->disk_full = node->news = true;
	node->false_alarms = 0;
	node_break_off(node, true);
}

void space_see(struct node *node, enum kubo_outcome outcome)
{
	node->space_suspected |= outcome == KUBO_DISK_FULL;
	/* Kubo hides the cause when it cannot store a block below the root. */
	node->space_doubted |= outcome == KUBO_UNKNOWN;
}

void worker_note_disk_full(struct worker *w, uint32_t peer_no)
{
	LOCKED(&w->lock);
	struct node *node = worker_find(w, peer_no);

	if (node)
		node->full_noted = true;
	worker_knock(w);
}

/* Each test that succeeds leaves a block, so false alarms lengthen the pause. */
static int64_t probe_time(const struct node *node)
{
	int64_t pause_us = node->worker->policy.report_us;

	if (!node->disk_full && node->false_alarms == 0)
		return 0;
	for (unsigned i = 1; i < node->false_alarms && pause_us < DOUBT_PAUSE_US; i++)
		pause_us *= 2;
	return node->probed_at +
	       (node->disk_full || node->space_suspected ? pause_us : DOUBT_PAUSE_US);
}

bool space_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct worker *w = node->worker;
	char seed[24];

	node->space_suspected |= atomic_exchange(&node->full_noted, false);
	if (!(node->disk_full || node->space_suspected || node->space_doubted) || node->probe_op ||
	    node->state != NODE_UP || node_gc_holds(node))
		return true;
	if (!node_is_due(node, probe_time(node), due_us))
		return true;
	node->space_suspected = node->space_doubted = false;
	node->probed_at = node_mono_us(node);
	(void)snprintf(seed, sizeof(seed), "%016" PRIx64, rand_u64(w->options.rand));
	return node_call(node, (struct kubo_op){ .kind = KUBO_BLOCK_PUT, .name = seed },
			 &node->probe_op, err);
}

void space_resume(struct node *node)
{
	FOR_EACH_TASK (t, &node->journal)
		if (t->copy.failure == FAILURE_NO_SPACE && t->turn.place == TURN_RETRY)
			task_tell(node, t, EVENT(RESUME));
	repair_reconsider(node);
}

const char *space_refusal(const struct node *node)
{
	return node->disk_full ? "the node's disk is full" : "the node cannot write";
}

void space_probed(struct node *node, const struct kubo_done *done)
{
	node->probe_op = 0;
	if (done->outcome == KUBO_DISK_FULL)
		set_full(node);
	if (done->outcome == KUBO_OK && node->disk_full) {
		log_info("the disk of node %u has space again", node->peer_no);
		node->disk_full = false;
		faults_require_pin(node);
	} else if (!node->disk_full) {
		node->false_alarms++;
	}
}

/* ---- leftovers ---- */

/* The owner's entry in the next report, or NULL if there can be none. */
static struct leftover *leftover_of(struct node *node, struct slice owner)
{
	for (size_t i = 0; i < node->n_leftovers; i++)
		if (slice_eq(node->leftovers[i].owner, owner))
			return &node->leftovers[i];
	if (owner.len == 0 || node->n_leftovers == LEFTOVERS_MAX)
		return NULL;
	node->leftovers =
		xrealloc(node->leftovers, (node->n_leftovers + 1) * sizeof(*node->leftovers));
	node->leftovers[node->n_leftovers] = (struct leftover){ .owner = heap_text(owner) };
	return &node->leftovers[node->n_leftovers++];
}

void space_add_leftover(struct node *node, struct slice owner, int64_t bytes)
{
	struct leftover *entry = leftover_of(node, owner);

	if (entry)
		entry->bytes = (int64_t)((uint64_t)entry->bytes + (uint64_t)bytes);
}

void space_add_removed(struct node *node, const struct task *t)
{
	struct leftover *entry = t->copy.size > 0 ? leftover_of(node, t->order.owner) : NULL;

	if (entry)
		entry->removed += t->copy.size;
}

void space_clear_leftovers(struct node *node)
{
	for (size_t i = 0; i < node->n_leftovers; i++)
		heap_text_free(node->leftovers[i].owner);
	xfree(TAKE(node->leftovers));
	node->n_leftovers = 0;
	node->collected = node->auto_gc.has_unpinned = false;
}

void space_collected(struct node *node)
{
	node_tell_all(node, EVENT_COLLECTED);
	space_clear_leftovers(node);
	node->collected = node->news = true;
	node->unpinned_bytes = 0;
	node->auto_gc.verdict.is_due = false;
	if (node->disk_full)
		node->probed_at = 0;
}
