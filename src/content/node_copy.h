/*
 * node_copy.h -- streams the blocks of a pin from one node into another, through this process.
 *
 * Kubo checks the hash of each block that it imports.  Nothing is pinned, so the target must be held
 * (NODE_HOLD) until the caller has pinned the root.  Memory does not grow with the DAG.
 */
#pragma once

#include <stdatomic.h>

#include "nodes/nodes.h"

struct node_copy {
	struct node_link *source, *target;
	struct cid root;
	bool only_root; /* for a direct pin */
	const atomic_bool *stopping;

	bool source_failed; /* result: the error is that of the source */
};

/* Blocks until the target has all blocks. */
bool node_copy_run(struct node_copy *copy, struct err *err) MUST_CHECK;
