/* billing_server.h -- `pinfold billing`: a process that only runs billing and webhooks. */
#pragma once

#include "base/cleanup.h"
#include "config/config.h"

struct billing_server;

/* The data directory exists.  Opens the cluster store and starts the work. */
bool billing_server_start(const struct config *config, struct billing_server **out,
			  struct err *err) MUST_CHECK;

/* Lets running calls finish, and stops.  NULL is fine. */
void billing_server_free(struct billing_server *server);
DEFINE_CLEANUP(struct billing_server, billing_server_free)
