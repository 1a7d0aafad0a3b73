/* auth_service.h -- serves ValidateToken and CheckPermission of auth.proto. */
#pragma once

#include "grpc/server.h"
#include "service/access/access.h"
#include "service/audit/audit.h"

struct auth_service {
	struct access *access;
	struct audit *audit; /* records refused callers; their requests they record themselves */
};

/* `service` outlives the server. */
struct grpc_service auth_service_methods(struct auth_service *service);
