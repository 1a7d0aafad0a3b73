/* root_block.h -- CIDs that stand for the root block of a DAG alone.  Pure. */
#pragma once

#include "model/cid.h"

/* The same block as a raw one, which has no links.  A node stores blocks by multihash. */
struct cid root_block_raw(const struct cid *root);

/* An inline DAG that is only a link to `target`.  False if that is too long. */
bool root_block_parent(const struct cid *target, struct cid *out);

/* The same for root_block_raw(), with a random number, so that nobody else has a pin of it.  Pinning it
 * protects the root block. */
bool root_block_anchor(const struct cid *root, uint64_t nonce, struct cid *out);

/* Whether a binary CID has the form of such an anchor. */
bool root_block_is_anchor(struct slice cid);
