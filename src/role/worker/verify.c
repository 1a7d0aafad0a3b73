/* verify.c -- an inventory check that an operator ordered, and the log summary of lost pins. */
#include <inttypes.h>

#include "base/counted.h"
#include "base/log.h"
#include "role/worker/node.h"

const char *verify_state_name(enum verify_state state)
{
	static const char *const names[VERIFY_STATES] = {
		[VERIFY_NONE] = "none",         [VERIFY_QUEUED] = "queued",
		[VERIFY_CHECKING] = "checking", [VERIFY_REPAIRING] = "repairing",
		[VERIFY_DONE] = "done",         [VERIFY_FAILED] = "failed",
	};

	return names[state];
}

bool worker_order_verify(struct worker *w, uint32_t peer_no, const struct verify_order *order)
{
	LOCKED(&w->lock);
	struct node *node = worker_find_up(w, peer_no);

	if (!node ||
	    (order->cid.len > 0 && !scrub_order(&node->scrub, slice_str(w->store_id), order)))
		return false;
	if (order->cid.len == 0) {
		node->verify_ordered = true;
		node->deep_ordered |= order->deep;
		node->shown.verification =
			(struct verification){ .state = VERIFY_QUEUED, .deep = node->deep_ordered };
	}
	worker_knock(w);
	return true;
}

/* A deep check that is under way is not given up for a plain one. */
static void take_order(struct node *node)
{
	bool ordered, deep;

	pthread_mutex_lock(&node->worker->lock);
	ordered = node->verify_ordered;
	deep = node->deep_ordered;
	node->verify_ordered = node->deep_ordered = false;
	pthread_mutex_unlock(&node->worker->lock);
	if (deep) {
		repair_reconsider(node);
		node_tell_all(node, EVENT_HURRY); /* the round skips the damaged copies */
		scrub_restart(node);
		node->scrub.ordered = true;
		node->verify_scrubbed = node->scrub.counts;
	}
	if (ordered)
		node->verification = (struct verification){ .state = VERIFY_QUEUED,
							    .deep = node->scrub.ordered };
}

/* True while the scrub of a deep check, or the first repair of what it found, goes on. */
static bool follow_scrub(struct node *node)
{
	const struct scrub_counts *now = &node->scrub.counts, *then = &node->verify_scrubbed;
	struct verification *v = &node->verification;
	struct kubo_progress running;

	if (!v->deep)
		return false;
	v->scrubbed =
		(struct scrub_counts){ now->bytes - then->bytes, now->intact - then->intact,
				       now->damaged - then->damaged, now->skipped - then->skipped,
				       now->repaired - then->repaired };
	if (node->scrub.readers[0].op &&
	    kubo_progress(node->worker->options.kubo, node->scrub.readers[0].op, &running))
		v->scrubbed.bytes += running.bytes;
	v->permille =
		node->scrub.ordered ? node->scrub.state.bucket * 1000U / PEER_PIN_BUCKETS : 1000;
	if (node->scrub.ordered || node->drop_op || node->sources)
		return true;
	return node->drop_wanted && !node->drop_refusal &&
	       node->drop_at - node_mono_us(node) < US_PER_MIN;
}

static void end(struct node *node, enum verify_state state)
{
	node->verification.state = state;
	node->verification.finished_at = node_wall_us(node);
}

void verify_compared(struct node *node, bool complete, uint64_t listed)
{
	struct verification *v = &node->verification;

	if (v->state != VERIFY_CHECKING)
		return;
	if (!complete) {
		end(node, VERIFY_FAILED);
		return;
	}
	v->state = VERIFY_REPAIRING;
	v->found = listed;
	v->foreign = node->foreign;
	v->stray = node->surplus;
}

/* One line for all that a check or a burst of confirmations found, once each repair was tried. */
static void log_repairs(struct node *node)
{
	if (node->lost == node->logged_lost || node->inventory || node->counts.rescue > 0)
		return;
	log_info("node %u lost %s; %" PRIu64 " repaired so far", node->peer_no,
		 counted(node->lost - node->logged_lost, "pin").text,
		 node->repaired - node->logged_repaired);
	node->logged_lost = node->lost;
	node->logged_repaired = node->repaired;
}

void verify_step(struct node *node)
{
	struct verification *v = &node->verification;

	log_repairs(node);
	take_order(node);
	if (v->state == VERIFY_NONE || v->state == VERIFY_DONE || v->state == VERIFY_FAILED)
		return;
	if (node->state != NODE_UP) {
		end(node, VERIFY_FAILED);
		return;
	}
	if (v->state == VERIFY_QUEUED) {
		/* A comparison that is already running may have listed the pins before the order. */
		if (node->inventory)
			return;
		v->state = VERIFY_CHECKING;
		v->started_at = node_wall_us(node);
		node->verify_lost = node->lost;
		node->verify_repaired = node->repaired;
		node->compare_at = 0;
		unpin_retry_stuck(node);
	}
	v->lost = node->lost - node->verify_lost;
	v->repaired = node->repaired - node->verify_repaired;
	if (!follow_scrub(node) && v->state == VERIFY_REPAIRING && node->counts.rescue == 0)
		end(node, VERIFY_DONE);
}
