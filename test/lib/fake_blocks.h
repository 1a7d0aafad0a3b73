/*
 * fake_blocks.h -- the bytes of the blocks that a fake node serves.
 *
 * Pinfold verifies what it reads, so a test appends each block whose CID it makes to the file that FAKE_KUBO_BLOCKS names:
 * its length as four bytes, big-endian, and its bytes.
 */
#pragma once

#include "base/slice.h"

/* Finds a block by the text of a CID with a SHA-256 hash.  *out is valid until the next call. */
bool fake_block_find(const char *cid, struct slice *out);
