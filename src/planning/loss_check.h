/*
 * loss_check.h -- confirms that a node is still dead before its copies are marked as lost.
 *
 * A pass plans from a cached list of nodes.  Without this check, the copies of a node that has just
 * returned would be marked as lost again until that list is refreshed.
 */
#pragma once

#include "reconcile/reconcile.h"
#include "service/peers.h"

enum loss_verdict { LOSS_UNCHECKED, LOSS_CONFIRMED, LOSS_NODE_RETURNED };

struct loss_check { /* for one batch, so each node is read at most once */
	struct store *store;
	struct peer_watch *watch;
	const struct peers *cached;
	struct arena *mem;

	enum loss_verdict *verdicts; /* one for each cached node; NULL until the first read */
	bool outdated;               /* a node has returned since the cache was read */
};

/* Removes from `plan` the lost marks for nodes that are no longer dead.  Allocates in `mem`. */
bool loss_check_plan(struct loss_check *check, struct reconcile_plan *plan, struct arena *mem,
		     struct err *err) MUST_CHECK;
