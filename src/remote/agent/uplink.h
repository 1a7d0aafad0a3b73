/*
 * uplink.h -- a worker's calls to its servers, with failover.
 *
 * A call goes to the server that answered last, and then to each of the others.  When none answers,
 * calls fail at once for a moment, so that a dead network does not stall the thread that drives Kubo.
 * Thread-safe.
 */
#pragma once

#include "grpc/client.h"
#include "remote/protocol.h"

#define UPLINK_CALL_US (10 * US_PER_S)

struct uplink_options {
	const char *const *urls;
	size_t n_urls;                     /* at least one */
	struct grpc_client_options client; /* without a URL */
	struct clock *clock;
	struct rand *rand;
};

struct uplink;

/* Does not connect.  ERR_INVALID for a bad URL or file. */
bool uplink_new(const struct uplink_options *options, struct uplink **out,
		struct err *err) MUST_CHECK;
void uplink_free(struct uplink *uplink); /* NULL is fine */

/* Ends running and future polls with ERR_CANCELED. */
void uplink_cancel_polls(struct uplink *uplink);

/* The first call, before any other thread uses the uplink.  The reply is in `mem`.
 * ERR_UNAVAILABLE also if the server speaks another protocol. */
const PbWelcome *uplink_hello(struct uplink *uplink, struct arena *mem, struct err *err) MUST_CHECK;

/* Calls a method of the service Workers.  The reply is in `mem`; NULL with *err. */
void *uplink_call(struct uplink *uplink, const char *method, const ProtobufCMessage *request,
		  const ProtobufCMessageDescriptor *output, int64_t timeout_us, struct arena *mem,
		  struct err *err) MUST_CHECK;

/* Polls on a connection of its own, so that a load balancer keeps it on one server.  For one thread. */
const PbBatch *uplink_poll(struct uplink *uplink, struct arena *mem, struct err *err) MUST_CHECK;
