/* local.h -- the back end of nodes.h for the worker of this process. */
#pragma once

#include "nodes/nodes.h"

/* The result lives in `mem`, and must not be used after the worker. */
struct nodes *nodes_local(struct worker *worker, struct arena *mem);

/* The worker's nodes and those of `remote`.  A node that both know is reached through the worker,
 * unless it is down there. */
struct nodes *nodes_local_and(struct worker *worker, struct nodes *remote, struct arena *mem);

/* Makes the calls of `link` part of the upload that holds a node through `held`, so that the worker
 * knows the roots that they pin.  Both are links of nodes_local().  `held` must outlive those calls. */
void nodes_local_join_loan(struct node_link *link, struct node_link *held);

/* Closes the connections that links of NODE_SERVE have left open.  NULL is fine. */
void nodes_local_close(struct nodes *nodes);
