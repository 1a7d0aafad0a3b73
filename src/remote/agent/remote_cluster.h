/* remote_cluster.h -- the calls of role/coordinator/cluster.h, made over gRPC. */
#pragma once

#include "remote/agent/uplink.h"

/* Borrows both.  The verdicts of a pre-unpin check count only if they arrive within UPLINK_CALL_US. */
struct cluster *remote_cluster_new(struct uplink *uplink, struct clock *clock);

struct cluster_transport {
	void *ctx;
	/* As uplink_call(). */
	void *(*call)(void *ctx, const char *method, const ProtobufCMessage *request,
		      const ProtobufCMessageDescriptor *output, int64_t timeout_us,
		      struct arena *mem, struct err *err);
};

/* The same over any transport.  `machine` stands for machine_id(). */
struct cluster *remote_cluster_over(struct cluster_transport transport, struct clock *clock,
				    const char *machine);
