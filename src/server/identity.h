/* identity.h -- assembles API keys, access control and the audit log, and runs their upkeep. */
#pragma once

#include "config/config.h"
#include "role/auth/auth_service.h"
#include "server/runtime/role_thread.h"
#include "service/webhooks/destinations.h"

struct identity_options { /* what they point to outlives the identity */
	const struct config *config;
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct metrics *metrics;
	bool clustered;  /* admin.key is written only if the store has no admin key */
	bool auth_only;  /* it never writes admin.key, which belongs to a server */
	bool no_callers; /* it provides only the secrets, the keys and the audit log */
};

struct identity {
	struct keys *keys;
	struct access *access;
	struct audit *audit;
	struct ip_net *proxies; /* of auth.trusted_proxies */
	struct auth_service service;
	struct destinations webhook_destinations;
	struct identity_options options;
	struct secrets *secrets; /* may be NULL */

	/* The rest is private. */
	struct arena *mem;
	struct fetcher *fetcher;
	struct oidc *oidc;
	struct grpc_client *auth_client;
	struct role_thread *audit_thread, *upkeep_thread;
	int64_t secrets_at, token_at, cleanup_at; /* mono us */
	int64_t token_lifetime_us;                /* after the last renewal; 0: unknown */
};

/* Fills a zeroed struct, which must not move, and writes admin.key if that is needed.  Call
 * identity_stop() even after a failure. */
bool identity_start(struct identity *identity, const struct identity_options *options,
		    struct err *err) MUST_CHECK;

/* Writes the remaining audit records.  The store is still open, and no request is running. */
void identity_stop(struct identity *identity);
