/*
 * gateway.h -- the gRPC services Pins and Peers, as translations of /v1.
 *
 * Each call becomes the corresponding /v1 request, with the call's metadata as its headers.  So both
 * APIs have the same authentication, authorisation, audit, validation and idempotency.
 */
#pragma once

#include "grpc/server.h"

/* Adds both services.  The server's other application must be the one of api_app(). */
void gateway_add_services(struct grpc_server *server);
