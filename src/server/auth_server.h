/* auth_server.h -- `pinfold auth`: a process that only serves the Auth service of a cluster store. */
#pragma once

#include "base/cleanup.h"
#include "config/config.h"

struct auth_server;

/* The data directory exists.  Opens the store and listens. */
bool auth_server_start(const struct config *config, struct auth_server **out,
		       struct err *err) MUST_CHECK;

/* Reads the TLS certificate again, if there is one. */
bool auth_server_reload(struct auth_server *server, struct err *err) MUST_CHECK;

/* Lets running calls finish, and stops.  NULL is fine. */
void auth_server_free(struct auth_server *server);
DEFINE_CLEANUP(struct auth_server, auth_server_free)
