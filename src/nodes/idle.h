/* idle.h -- keeps connections to local nodes open between links; private to this folder.  Thread-safe. */
#pragma once

#include <pthread.h>

#include "base/map.h"
#include "kubo/exchange.h"

#define IDLE_MAX 64

/* A node is known by the address of its URL, which the worker keeps for as long as it lives. */
struct idle_connections {
	pthread_mutex_t lock;
	size_t n;
	struct idle_connection {
		const char *url;
		struct kubo_connection *connection;
	} at[IDLE_MAX];      /* oldest first */
	struct map gateways; /* by node */
};

#define IDLE_CONNECTIONS_INIT { PTHREAD_MUTEX_INITIALIZER }

/* The newest connection to that node, or NULL. */
struct kubo_connection *idle_take(struct idle_connections *idle, const char *url);

/* Takes over `connection`.  If it has failed, all connections to that node are closed. */
void idle_put(struct idle_connections *idle, const char *url, struct kubo_connection *connection);

/* Where all connections to that node keep the address of its gateway.  Another route makes them forget it. */
struct gateway_address *idle_gateway_of(struct idle_connections *idle, const char *url,
					const struct kubo_route *route);

/* Closes all of them.  No link may be open. */
void idle_close_all(struct idle_connections *idle);
