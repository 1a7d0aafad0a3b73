/* v1_peer_checks.h -- what the checks of nodes add to the replies of /v1/peers. */
#pragma once

#include "role/api/call.h"
#include "service/node_checks.h"

/* The members `checked` and `checks` of a peer.  Nothing if `findings` is NULL. */
void v1_write_checks(struct json_writer *w, const struct node_findings *findings);

/* A member `ignored_nodes`, for operators: URLs that answer with the ID of a peer that is in use at
 * another.  Nothing if there are none. */
void v1_write_ignored(struct call *c, struct json_writer *w);
