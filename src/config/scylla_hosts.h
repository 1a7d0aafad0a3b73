/* scylla_hosts.h -- accepts HOST:PORT in store.scylla.hosts.  Pure. */
#pragma once

#include "config/config.h"

#define SCYLLA_HOSTS_UNUSED                                                                   \
	"store.scylla.hosts is not used, because the store is the embedded one; add --store " \
	"scylla"

static inline bool scylla_hosts_are_unused(const struct config *config)
{
	return config->store.kind != STORE_SCYLLA && config->store.scylla.hosts.n > 0;
}

/* Moves the port of each HOST:PORT or [IPv6]:PORT into store.scylla.port.  All database nodes share
 * one port, so this fails if two differ, or if that option was set to another one. */
bool scylla_hosts_take_port(struct config_result *result, struct arena *mem,
			    struct err *err) MUST_CHECK;
