/* resolve.h -- turns an IPFS or IPNS path into a CID, with the help of a node. */
#pragma once

#include "nodes/nodes.h"

/* `path` has no leading slash: "ipns/example.org/a".  *cid is text in `mem`, and empty if Kubo gave
 * none.  ERR_INVALID has Kubo's reason. */
bool content_resolve(struct node_link *node, struct slice path, struct arena *mem,
		     struct slice *cid, struct err *err) MUST_CHECK;
