/*
 * hub_harness.h -- a hub without sockets, for the targets that call its gRPC services.
 *
 * Peer OWN_PEER is bound to the caller's certificate.  Peer OTHER_PEER is bound to another credential
 * and held by the worker OTHER_WORKER, which polls this hub.  No other server is present.
 */
#pragma once

#include "remote/hub/routing.h"
#include "store/mem/store_mem.h"

#define OWN_PEER         1
#define OTHER_PEER       2
#define OTHER_WORKER     77
#define OTHER_CREDENTIAL "cert:other"
#define HARNESS_NOW_US   INT64_C(1800000000000000)

struct hub_harness {
	struct clock clock;
	struct rand_seeded rand;
	struct arena *mem;
	struct store_mem *data;
	struct peer_watch *watch;
	struct hub_options options;
	struct hub *hub;
};

void hub_harness_start(struct hub_harness *h);
void hub_harness_stop(struct hub_harness *h);

/* Makes the calls in `input`, each a byte that selects a method and then a gRPC frame.  Asserts that
 * each gets a reply or is refused with a reason. */
void hub_harness_call(struct hub_harness *h, struct grpc_service service,
		      struct http_header credential, struct slice input);

/* Gives all queued messages of a topic to `check`. */
void hub_harness_take(struct hub_harness *h, enum bus_topic topic, bus_handler *check);
