/* root_block.h -- CIDs that stand for a DAG, or for its root block alone.  Pure. */
#pragma once

#include "model/cid.h"

/* The same block as a raw one, which has no links.  A node stores blocks by multihash. */
struct cid root_block_raw(const struct cid *root);

/* An inline DAG that links to `target`, and then to the empty inline block.  False if that is too long. */
bool root_block_parent(const struct cid *target, struct cid *out);

/* An inline DAG of a random number and a link to root_block_raw(), so that nobody else has a pin of it.  Pinning it
 * protects the root block. */
bool root_block_anchor(const struct cid *root, uint64_t nonce, struct cid *out);

/* Whether a binary CID has the form of such an anchor. */
bool root_block_is_anchor(struct slice cid);

/* An inline DAG of a store's id and a link to `target`.  Each store so has a pin of its own for content that somebody else
 * has pinned.  False if that is too long. */
bool root_block_holder(struct slice store_id, const struct cid *target, struct cid *out);

/* The reverse.  False unless `holder` is one of that store. */
bool root_block_held(struct slice store_id, const struct cid *holder, struct cid *target);

/* Whether it is a holder of any store. */
bool root_block_is_holder(const struct cid *cid);
