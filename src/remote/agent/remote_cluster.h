/* remote_cluster.h -- the calls of role/coordinator/cluster.h, made over gRPC. */
#pragma once

#include "remote/agent/uplink.h"

/* Borrows both.  The verdicts of a pre-unpin check count only if they arrive within UPLINK_CALL_US. */
struct cluster *remote_cluster_new(struct uplink *uplink, struct clock *clock);
