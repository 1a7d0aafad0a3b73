/* block_stream.h -- the verified blocks of a DAG, as kubo/dag_reader.h reads them, over links to nodes. */
#pragma once

#include "kubo/dag_reader.h"
#include "nodes/nodes.h"

#define CONTENT_IDLE_US (20 * US_PER_S) /* a node that is silent for this long has failed */

struct block_stream { /* zeroed: closed */
	struct dag_reader *reader;

	/* Private. */
	struct node_call *call;
	unsigned silent_steps; /* of that call, in a row */
	const struct car_block *next;
};

/* Opens a closed stream.  It chooses the salt. */
void block_stream_open(struct block_stream *s, struct dag_reader_options options);

/* Waits for the next block; *out is NULL after the last.  It is valid until the next call after block_stream_pop().
 * kubo_shows_damage() is true of the error if the node's copy is damaged, and it is ERR_TOO_MUCH if no node could give the
 * block.  After a failure the stream has no call on `link`, and can go on with any node. */
bool block_stream_peek(struct block_stream *s, struct node_link *link, const struct car_block **out,
		       struct err *err) MUST_CHECK;

/* Consumes the block that was peeked at. */
void block_stream_pop(struct block_stream *s);

/* It may be called again. */
void block_stream_close(struct block_stream *s);

/* Sends all blocks to `sink`.  It fails as block_stream_peek() does, or as the sink does. */
bool block_stream_send(struct node_link *link, struct dag_reader_options options,
		       struct block_sink sink, struct err *err) MUST_CHECK;

/* Appends one block to `out`.  It fails as block_stream_peek() does. */
bool block_read(struct node_link *link, const struct cid *cid, struct buf *out,
		struct err *err) MUST_CHECK;

/* The size of one block, which is not verified. */
bool block_stat(struct node_link *link, const struct cid *cid, uint64_t *size,
		struct err *err) MUST_CHECK;
