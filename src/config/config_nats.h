/* config_nats.h -- the nats.* options as a connection target. */
#pragma once

#include "bus/nats/target.h"
#include "config/config.h"

/* It has no URLs if NATS is not configured. */
static inline struct nats_target config_nats(const struct config *c)
{
	return (struct nats_target){ .urls = c->nats.urls.items,
				     .n_urls = c->nats.urls.n,
				     .user = c->nats.user,
				     .password = c->nats.password,
				     .credentials_file = c->nats.credentials_file,
				     .ca_file = c->nats.ca_file,
				     .cert_file = c->nats.cert_file,
				     .key_file = c->nats.key_file,
				     .stream_size = c->nats.stream_size };
}
