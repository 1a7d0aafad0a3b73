/* client.h -- presents one node of nodes.h as a client of kubo/kubo.h, for code that reads its pins. */
#pragma once

#include "base/clock.h"
#include "nodes/nodes.h"

/* A client in which the peer's node is number 0, or NULL if no worker manages the peer.  It takes
 * KUBO_PIN_LS, KUBO_PIN_LIST and KUBO_BLOCK_STAT, and gives their results in the order of their
 * starts.  kubo_wake() does not end a wait. */
struct kubo *nodes_client(struct nodes *nodes, uint32_t peer_no, struct clock *clock);
