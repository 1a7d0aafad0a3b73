/*
 * destinations.h -- the addresses that webhooks may be sent to.
 *
 * An address must be public or in an allowed network, and must not be that of a Kubo node or of
 * another part of the installation.  Not all of their addresses are known: a remote worker reports
 * its node as 127.0.0.1, and the database has more nodes than contact points.  So their ports are
 * refused on every private address, except 80 and 443.  Any thread.
 */
#pragma once

#include "base/cache.h"
#include "http_client/fetch.h"
#include "store/store.h"

struct destinations { /* what it points to outlives it */
	const struct ip_net *allowed;
	size_t n_allowed;
	const struct host_port *services; /* from the configuration */
	size_t n_services;
	struct store *store; /* has the nodes; may be NULL */
	struct cache *cache; /* of them; needed with `store` */
};

/* ERR_INVALID unless a struct destinations allows the address.  The error names neither the address
 * nor the reason, because tenants read it.  This fits fetcher_filter(). */
bool destination_check(const void *destinations, const struct ip *ip, uint16_t port,
		       struct err *err) MUST_CHECK;

/* ERR_INVALID unless this is an http or https URL whose host is a name or an allowed address. */
bool destination_check_url(const struct destinations *destinations, const char *url,
			   struct err *err) MUST_CHECK;

/* Replaces the error of a logged attempt in which an earlier release has named a resolved address. */
const char *destination_shown_error(const char *error);
