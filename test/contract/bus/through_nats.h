/* through_nats.h -- sends a local bus's messages through a real NATS server and back to that bus. */
#pragma once

#include "bus/bus.h"

struct through_nats;

/* Returns when the link is up.  It follows shard 0 and the peers 1 to 8. */
struct through_nats *through_nats_new(struct bus *bus, const char *url);
void through_nats_free(struct through_nats *t); /* NULL is fine */

/* Waits until all messages are back, and fails if NATS did not take one.  NULL is fine. */
void through_nats_await(struct through_nats *t);
