/*
 * leaf_stream.h -- the verified leaves of one large file, made again from its plain bytes.
 *
 * That costs the node less than half the CPU of an export, and needs no second call for a repeated leaf.  The node's gateway
 * needs less than half of that again, because `cat` sends 4 KiB at a time.
 */
#pragma once

#include "model/cid.h"
#include "nodes/nodes.h"

struct file_part {
	struct cid cid;
	uint64_t offset, size; /* in the file */
};

struct leaf_stream {       /* zeroed: closed */
	bool uses_gateway; /* set while it is closed; `cat` takes over if the gateway fails */

	/* Private. */
	struct node_call *call;
	struct buf bytes, block;
	uint64_t at; /* of `bytes` in the file */
	uint64_t opened_at;
	bool done;
};

/* Sets *found and *out, until the next call, if the node's bytes of `file` there are that part's block.
 * They are not for a part with links, an unusual encoding or a corrupt block.  Offsets must not descend. */
bool leaf_stream_get(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		     const struct file_part *part, struct slice *out, bool *found,
		     struct err *err) MUST_CHECK;

/* It may be called again. */
void leaf_stream_close(struct leaf_stream *s);
