/* remote_nodes.h -- the back end of nodes/nodes.h for the nodes of remote workers. */
#pragma once

#include "nodes/nodes.h"
#include "remote/hub/hub.h"

/* The result lives in `mem`, and must not be used after the hub. */
struct nodes *hub_nodes(struct hub *hub, struct arena *mem);

/* Renews the holds on remote nodes that are due.  Without this call each second, they end as if the server had died. */
void hub_renew_holds(struct hub *hub);
