/*
 * empty_block.c -- gives a node the block of an empty file.
 *
 * Kubo's Bitswap does not transfer a block of 0 bytes.  A DAG with raw leaves and an empty file, such as
 * .nojekyll, would never be copied.  Storing the block lets a fetch that waits for it go on.
 */
#include "role/worker/node.h"

bool empty_block_offer(struct node *node, const struct task *t, struct err *err)
{
	if (t->call.progress.nodes == 0 && strcmp(cid_string(&t->cid).text, KUBO_EMPTY_BLOCK) != 0)
		return true;
	if (node->empty_block_op || node_gc_holds(node))
		return true;
	return node_call(node, (struct kubo_op){ .kind = KUBO_BLOCK_PUT }, &node->empty_block_op,
			 err);
}
