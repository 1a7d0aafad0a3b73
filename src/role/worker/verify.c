/* verify.c -- an inventory check that an operator ordered, and the log summary of lost pins. */
#include <inttypes.h>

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

bool worker_order_verify(struct worker *w, uint32_t peer_no)
{
	bool found = false;

	pthread_mutex_lock(&w->lock);
	for (unsigned i = 0; i < w->n_shown && !found; i++) {
		found = w->shown[i].peer_no == peer_no && w->shown[i].state == NODE_UP;
		if (!found)
			continue;
		w->nodes[i]->verify_ordered = true;
		w->shown[i].verification = (struct verification){ .state = VERIFY_QUEUED };
	}
	pthread_mutex_unlock(&w->lock);
	if (found)
		worker_knock(w);
	return found;
}

static bool take_order(struct node *node)
{
	bool ordered;

	pthread_mutex_lock(&node->worker->lock);
	ordered = node->verify_ordered;
	node->verify_ordered = false;
	pthread_mutex_unlock(&node->worker->lock);
	return ordered;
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
	if (node->lost == node->logged_lost || node->inventory || node->n_rescues > 0)
		return;
	log_info("peer %s lost %" PRIu64 " pins; %" PRIu64 " repaired so far", node->peer_id,
		 node->lost - node->logged_lost, node->repaired - node->logged_repaired);
	node->logged_lost = node->lost;
	node->logged_repaired = node->repaired;
}

void verify_step(struct node *node)
{
	struct verification *v = &node->verification;

	log_repairs(node);
	if (take_order(node))
		*v = (struct verification){ .state = VERIFY_QUEUED };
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
	}
	v->lost = node->lost - node->verify_lost;
	v->repaired = node->repaired - node->verify_repaired;
	if (v->state == VERIFY_REPAIRING && node->n_rescues == 0)
		end(node, VERIFY_DONE);
}
