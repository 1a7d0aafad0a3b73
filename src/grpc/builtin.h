/* builtin.h -- gRPC's standard services; private to grpc/. */
#pragma once

#include "grpc/server.h"

/* grpc.health.v1.Health for the services of `server`. */
struct grpc_service grpc_health_service(struct grpc_server *server);

/* Server reflection under the given service name. */
struct grpc_service grpc_reflection_service(struct grpc_server *server, const char *name);

#define GRPC_REFLECTION     "grpc.reflection.v1.ServerReflection"
#define GRPC_OLD_REFLECTION "grpc.reflection.v1alpha.ServerReflection"
