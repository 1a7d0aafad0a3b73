/*
 * intake.h -- the receiving end of a delivery: it imports blocks into the target while the copy waits for them, and
 * as far as its worker grants (rule R20).
 */
#pragma once

#include "content/node_copy.h"
#include "role/relay/delivery.h"

struct intake {
	const struct delivery *delivery;
	struct node_import import; /* its link holds the target */
	enum pin_mode mode;
	bool is_repair;                    /* the target may have corrupt blocks */
	uint64_t allowance, granted_bytes; /* up to which `dag_bytes` and `new_bytes` may grow */
	bool screens_blocks;               /* against the deny list */
	const struct relay_demand *fetched_for; /* of a fetch from gateways; otherwise NULL */

	uint64_t dag_bytes, new_bytes, reported_bytes;
	/* Why no source can go on.  ERR_EXHAUSTED is a limit, and ERR_CANCELED means that no block is needed any more. */
	struct err failure;
	bool met_denied_block, has_yielded;
	int64_t pause_us;      /* that a source has asked for since the last news */
	int64_t turn_began_at; /* mono; moved on by the time spent on blocks that the node has */
	int64_t review_at;     /* mono */
};

/* A block_sink for blocks that are verified, or that block_can_check() does not cover. */
bool intake_put(void *intake, const struct car_block *block, struct err *err) MUST_CHECK;

/* Sets *has if the target has a good copy of the block.  If that may have links, `out` gets its bytes. */
bool intake_find(struct intake *in, const struct cid *cid, struct buf *out, bool *has,
		 struct err *err) MUST_CHECK;

/* Every few seconds it flushes, and checks that the copy still waits. */
bool intake_goes_on(struct intake *in, struct err *err) MUST_CHECK;

/* Stores the blocks so far, and tells the worker. */
bool intake_flush(struct intake *in, bool is_whole, struct err *err) MUST_CHECK;

/* The same, and asks for a grant that covers a next block of so many bytes. */
bool intake_ask(struct intake *in, uint64_t next_bytes, struct err *err) MUST_CHECK;
