/* root_pin.h -- checks and pins a DAG that was uploaded to a node, without fetching any of it. */
#pragma once

#include "dag/block_links.h"
#include "nodes/nodes.h"

#define ROOT_PIN_IDLE_US (5 * US_PER_MIN) /* a node that is silent for this long has failed */

struct root_stat {
	const char *missing; /* Kubo's message about a block that it lacks, or NULL */
	uint64_t bytes, blocks;
};

/* Reads the whole DAG. */
bool root_check(struct node_link *node, struct slice cid, struct arena *mem, struct root_stat *out,
		struct err *err) MUST_CHECK;

/* Calls `each` for the blocks below the root, perhaps twice.  It fails if one is missing. */
bool root_list_blocks(struct node_link *node, const struct cid *root, block_link_fn *each,
		      void *ctx, struct err *err) MUST_CHECK;

/* Sets *has if the node stores this one block. */
bool root_has_block(struct node_link *node, const struct cid *cid, bool *has,
		    struct err *err) MUST_CHECK;

/* block/rm stops the node's pinning while it walks all pins, and waits for ever if one of those lacks a block. */
#define ROOT_REMOVE_BLOCK_US (30 * US_PER_S)

/* Deletes one block.  It fails if a pin holds it. */
bool root_remove_block(struct node_link *node, const struct cid *cid, struct err *err) MUST_CHECK;

struct root_pinned {
	const char *missing; /* as in struct root_stat; NULL: the DAG is pinned */
	bool is_new;         /* this call has made a pin */
};

/* Pins the DAG on a node that is held, under the name that the worker would give it.  It reads the DAG once unless
 * that stalls.  Kubo would fetch what it lacks, so a DAG above `max_bytes` counts as incomplete. */
bool root_pin_within(struct node_link *node, struct slice cid, uint64_t max_bytes,
		     struct clock *clock, struct arena *mem, struct root_pinned *out,
		     struct err *err) MUST_CHECK;
