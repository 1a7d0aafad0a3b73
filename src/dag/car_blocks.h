/* car_blocks.h -- reads and writes a CAR of version 1 as whole blocks.  It does not verify them.  Pure. */
#pragma once

#include "base/buf.h"
#include "model/cid.h"

#define CAR_BLOCK_MAX ((size_t)32 << 20) /* IPFS transfers blocks of up to 2 MiB */

struct car_block {
	struct cid cid;
	struct slice data;
};

struct block_sink { /* where a source sends blocks; a failure ends the transfer */
	bool (*put)(void *ctx, const struct car_block *block, struct err *err);
	void *ctx;
};

struct car_blocks { /* zeroed at first */
	struct buf in;
	size_t at; /* of the first byte that was not taken */
	bool has_header;
};

/* The buffer to which the next bytes are appended.  Blocks that were taken become invalid. */
struct buf *car_blocks_input(struct car_blocks *r);

/* Takes the next block, if all of it is there.  ERR_INVALID for a malformed CAR, and ERR_TOO_MUCH for a
 * block above CAR_BLOCK_MAX. */
bool car_blocks_take(struct car_blocks *r, struct car_block *out, bool *taken,
		     struct err *err) MUST_CHECK;

/* Whether bytes follow the blocks that were taken. */
static inline bool car_blocks_has_rest(const struct car_blocks *r)
{
	return r->at < r->in.len;
}

/* Releases what it holds, and leaves it zeroed. */
void car_blocks_free(struct car_blocks *r);

/* The CID at the start of a block's section. */
bool car_section_cid(struct slice section, struct cid *out, struct err *err) MUST_CHECK;

/* Appends the header of a CAR with one root. */
void car_add_header(struct buf *out, const struct cid *root);

/* Appends a block. */
void car_add_block(struct buf *out, const struct cid *cid, struct slice data);
