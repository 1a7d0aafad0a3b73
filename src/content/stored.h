/*
 * stored.h -- finds a node that stores a block which is not the root of a pin, for
 * gateway.serve=stored.
 *
 * No record says where such a block is, so up to STORED_NODES_ASKED nodes are asked.  Its DAG may be
 * incomplete.
 * Thread-safe.
 */
#pragma once

#include "content/holders.h"

#define STORED_NODES_ASKED 3
#define STORED_MISS_US     (30 * US_PER_S) /* how long a miss is cached */

struct stored;

/* The arguments outlive it, and `nodes` may be NULL. */
struct stored *stored_new(struct nodes *nodes, struct node_loads *loads, struct clock *clock);
void stored_free(struct stored *stored); /* NULL is fine */

/* Sets *out to one node, in `mem`, or to none.  It waits for nodes.  ERR_UNAVAILABLE, with a text for
 * the client, if none had the block and one did not answer. */
bool stored_find(struct stored *stored, const struct cid *cid, struct arena *mem,
		 struct holders *out, struct err *err) MUST_CHECK;
