/*
 * twin_blocks.h -- two different blocks that have the same CID.  Pure.
 *
 * Two nodes that each get one of them read the same bytes back only if they have one block store.  That holds even if
 * their bloom filters hide every block that the other has written.
 */
#pragma once

#include "base/arena.h"
#include "model/cid.h"

#define TWIN_BLOCKS_QUERY "pin=false&mhtype=sha1"

struct twin_blocks {
	struct cid cid; /* by block/put with that query */
	struct slice bytes[2];
};

/* Each nonce gives another CID. */
struct twin_blocks twin_blocks(uint64_t nonce, struct arena *mem);
