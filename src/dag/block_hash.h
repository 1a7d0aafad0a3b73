/* block_hash.h -- checks a block against its CID (rule R18).  Pure. */
#pragma once

#include "model/cid.h"

/* Whether block_matches() knows the hash function of `cid`.  It lacks BLAKE3, Keccak, and BLAKE2 below its
 * full length. */
bool block_can_check(const struct cid *cid);

/* Whether `block` has the hash in `cid`.  False also unless block_can_check(). */
bool block_matches(const struct cid *cid, struct slice block);

/* Whether `cid` contains its block.  *out then points into it. */
bool block_is_inline(const struct cid *cid, struct slice *out);
