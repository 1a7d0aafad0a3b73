/*
 * denied_blocks.h -- removes the denied blocks that refused uploads have left on the nodes.
 *
 * Where Kubo builds the DAG, Pinfold learns a CID only after Kubo has stored its block, and the node would
 * offer that block to the network until a garbage collection.  The upload stores a record, and a
 * background thread deletes that one block with block/rm, which needs care:
 *
 * - It spares a block only if a pin has the same CID, although one block serves every CID of its
 *   multihash.  So the pins are searched for the other CIDs first.
 * - It ignores MFS, and the pins of a node that shares the block store.
 * - It walks every pin, and the node pins nothing meanwhile.  So the removals are paced, and a node
 *   whose walk is slow gets none.
 *
 * A block that stays for another reason than a pin or MFS is a failing job.
 */
#pragma once

#include "nodes/nodes.h"
#include "service/documents.h"

struct denied_blocks;

/* The arguments outlive it. */
struct denied_blocks *denied_blocks_new(struct documents docs, struct nodes *nodes);
void denied_blocks_free(struct denied_blocks *d); /* NULL is fine */

/* Records that a node has such a block.  Any thread; `d` may be NULL. */
bool denied_blocks_add(struct denied_blocks *d, uint32_t peer_no, const struct cid *cid,
		       struct err *err) MUST_CHECK;

/* The step and the knock of a role that waits by itself.  A step handles one block. */
bool denied_blocks_step(void *denied_blocks, int64_t until_us, int64_t *due_us,
			struct err *err) MUST_CHECK;
void denied_blocks_knock(void *denied_blocks);
