/*
 * block_stream.h -- the verified blocks of a DAG from one node, by an offline `dag/export`.
 *
 * Kubo sends them depth first, and a repeated block only once.  It checks the hash of each block but the
 * root just after it has sent it.  So a block that block_can_check() does not cover is passed on once more bytes follow it.
 */
#pragma once

#include "dag/car_blocks.h"
#include "nodes/nodes.h"

#define CONTENT_IDLE_US (20 * US_PER_S) /* a node that is silent for this long has failed */

struct block_stream { /* zeroed: closed */
	struct node_call *call;
	bool skips_missing; /* set before it is opened; an older Kubo still fails at such a block */

	/* Private. */
	struct car_blocks car;
	struct car_block next;
	bool has_next, done;
	struct cid parent;  /* that was put above the root, and is not passed on; empty: none */
	struct err failure; /* of the call, which counts after the blocks that came before it */
};

/* Opens a closed stream. */
bool block_stream_open(struct block_stream *s, struct node_link *link, const struct cid *root,
		       struct err *err) MUST_CHECK;

/* Waits for the next block; *out is NULL after the last.  It is valid until the next call after
 * block_stream_pop().  ERR_CORRUPT if the node's copy is damaged, and ERR_TOO_MUCH for a huge block. */
bool block_stream_peek(struct block_stream *s, const struct car_block **out,
		       struct err *err) MUST_CHECK;

/* Consumes the block that was peeked at. */
void block_stream_pop(struct block_stream *s);

/* It may be called again. */
void block_stream_close(struct block_stream *s);

/* The size of one block, which is not verified. */
bool block_stat(struct node_link *link, const struct cid *cid, uint64_t *size,
		struct err *err) MUST_CHECK;

/* Reads one block that block_can_check() into the empty `out`.  It fails as block_stream_peek() does. */
bool block_read(struct node_link *link, const struct cid *cid, struct buf *out,
		struct err *err) MUST_CHECK;
