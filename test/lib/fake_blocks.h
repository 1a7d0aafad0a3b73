/*
 * fake_blocks.h -- the bytes of the blocks that a fake node serves.
 *
 * Pinfold verifies what it reads, so a test appends each block whose CID it makes to the file that FAKE_KUBO_BLOCKS names:
 * its length as four bytes, big-endian, and its bytes.
 */
#pragma once

#include "model/cid.h"

/* For a test in C: makes that file, before any fake node is started.  It may be called again. */
void fake_blocks_open(void);

/* Appends a raw block to it, and returns its CID.  Thread-safe. */
struct cid fake_block_add(struct slice block);

/* Finds a block by the text of a CID with a SHA-256 hash.  *out is valid until the next call. */
bool fake_block_find(const char *cid, struct slice *out);
