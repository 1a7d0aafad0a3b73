/*
 * route.h -- the IP address at which a node with a host name has proved its peer ID (rule R23).
 *
 * A name can lead to another node after a restart, as with pods, and each connection pool would find out at a different
 * time.  So only the worker's calls of `id` look the name up.  All other calls connect to the address of the last one,
 * and are sent only within ROUTE_TRUST_US after a call of `id` there.  No Kubo restarts that quickly.
 */
#pragma once

#include <curl/curl.h>

#include "base/clock.h"
#include "kubo/kubo.h"

#define ROUTE_TRUST_US (500 * US_PER_MS)

#define ROUTE_OTHER_NODE "another node answers at its address"

/* The host of a URL, on the heap.  NULL if it is an IP address or localhost, which need no route. */
char *route_host_of(const char *url);

/* A route from the results of a call of `id`.  It has no address if libcurl could not connect to it by its text. */
struct kubo_route route_of(const char *peer_id, const char *address);

static inline bool route_equals(const struct kubo_route *a, const struct kubo_route *b)
{
	return strcmp(a->peer_id, b->peer_id) == 0 && strcmp(a->address, b->address) == 0;
}

struct route_option { /* must stay in place while the handle runs */
	struct curl_slist list;
	char text[320];
};

/* Makes the handle connect to the route's address instead of `host`.  Without an address it looks the name up anew. */
void route_apply(CURL *easy, const char *host, const struct kubo_route *route,
		 struct route_option *option);
