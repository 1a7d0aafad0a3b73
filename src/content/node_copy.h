/*
 * node_copy.h -- a node as the source or the sink of a stream of blocks.  Memory does not grow with the DAG.
 *
 * Kubo checks the hash of each block that it imports, and stores nothing after a wrong one.  Nothing is pinned, so the
 * node must be held (NODE_HOLD) until the caller has pinned the root.
 */
#pragma once

#include "dag/car_blocks.h"
#include "interop/car_form.h"
#include "nodes/nodes.h"

/* Sends the verified blocks of a pin, the root first.  It fails as block_stream_peek() does, or as the sink does. */
bool node_export(struct node_link *link, const struct cid *root, enum pin_mode mode,
		 struct block_sink sink, struct err *err) MUST_CHECK;

/* Whether that error of the node is a reason to check its copy (rule R18). */
static inline bool node_export_shows_damage(const struct err *err)
{
	return err->code == ERR_INVALID || err->code == ERR_CORRUPT;
}

struct node_import {
	struct node_link *link;

	/* Private, and zeroed at first. */
	struct node_call *call;
	struct arena *mem;
	struct car_form form;
	struct kubo_objects replies;
	struct buf piece;
};

/* Passes a block on.  It may not be stored before the next flush. */
bool node_import_put(struct node_import *import, const struct car_block *block,
		     struct err *err) MUST_CHECK;

/* Waits until the node has stored all blocks.  The import then holds no resources, as after any failure, and can go on. */
bool node_import_flush(struct node_import *import, struct err *err) MUST_CHECK;
