/*
 * rotten_blocks.h -- reads an uploaded DAG back from a node, and finds the corrupt blocks in it.
 *
 * Kubo may skip a block that it already has, whatever the stored bytes are.  Datastore.HashOnRead would show that
 * during the pin, but no call tells whether the running daemon applies the setting.
 */
#pragma once

#include "nodes/nodes.h"

#define ROTTEN_MAX 16 /* blocks of one reading; Kubo walks all its pins to delete one */

enum dag_health {
	DAG_INTACT,
	DAG_ROTTEN,
	DAG_INCOMPLETE,
	DAG_UNCHECKED, /* the node or Pinfold cannot read a block */
};

struct dag_reading {
	enum dag_health health;
	struct cid rotten[ROTTEN_MAX];
	size_t n_rotten, n_missing;
};

/* It fails only if the node does.  With `asks_for_all`, it goes on after a missing block.  Kubo's cache may still list a
 * deleted block, so that an import skips it, until a read of that block has failed. */
bool dag_read_back(struct node_link *node, const struct cid *root, bool asks_for_all,
		   struct dag_reading *out, struct err *err) MUST_CHECK;

/* Deletes the rotten blocks, so that the node stores them when they are sent again.  It fails at a block that a pin
 * holds, and *pinned is then the root of that pin. */
bool rotten_blocks_remove(struct node_link *node, const struct dag_reading *reading,
			  struct cid *pinned, struct err *err) MUST_CHECK;
