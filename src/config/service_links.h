/* service_links.h -- recognises the variables that Kubernetes gives each pod for every Service.  Pure. */
#pragma once

#include <stdbool.h>

/* For a Service pinfold-gateway they are PINFOLD_GATEWAY_SERVICE_HOST, PINFOLD_GATEWAY_PORT,
 * PINFOLD_GATEWAY_PORT_80_TCP and the like.  `entry` is NAME=VALUE; `env` is the whole environment. */
bool is_service_link(const char *entry, const char *const *env);
