/*
 * open_links.h -- the links of a DAG that are still to be read, depth first.  Pure.
 *
 * The DAG is whole when no link is open and none was skipped.  Memory is linear in its blocks, whatever its shape.
 * Unlike frontier.h, it fixes the order of the blocks and forgets none.
 */
#pragma once

#include "base/cleanup.h"
#include "model/cid.h"

#define OPEN_LINKS_BLOCK_COST ((uint64_t)16 << 10) /* of reading any block, in bytes */

struct open_link {
	struct cid cid;
	size_t depth;     /* the number of blocks above it */
	bool is_repeated; /* it was entered or skipped before */
	uint64_t cost;    /* then, of reading all below it again without leaving out a repetition */
};

struct open_links;

/* `salt` is random, so that the author of a DAG cannot slow down its table. */
struct open_links *open_links_new(const struct cid *root, uint64_t salt);
void open_links_free(struct open_links *o); /* NULL is fine */
DEFINE_CLEANUP(struct open_links, open_links_free)

/* The next link, until it is entered or skipped.  NULL if none is left. */
const struct open_link *open_links_next(struct open_links *o);

/* Replaces the next link by the links in `block`, which has the format of `codec`.  `size` is that of the linked block.
 * False, without a change, if `block` is malformed. */
bool open_links_enter(struct open_links *o, size_t size, uint64_t codec,
		      struct slice block) MUST_CHECK;

/* Leaves out the next link and all below it. */
void open_links_skip(struct open_links *o);

/* Whether a link to `cid` was entered or skipped. */
bool open_links_has_met(const struct open_links *o, const struct cid *cid);
