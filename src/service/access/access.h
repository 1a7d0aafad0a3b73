/*
 * access.h -- authentication and authorisation for every API.
 *
 * access_authenticate() turns a bearer credential into a principal.  access_authorize() then
 * checks, in this order, roles, the second factor, the stored policies and OPA.  Each can only deny.
 * If a check cannot be made, the call fails and nothing is allowed.
 *
 * Memberships, sessions and policies are cached for ACCESS_CACHE_US, so a change takes effect at
 * once on the server that made it and within that time on the others.  Any thread.
 */
#pragma once

#include "auth/issuer.h"
#include "auth/policy.h"
#include "service/document_cache.h"
#include "service/keys.h"

#define ACCESS_CACHE_US (5 * US_PER_S)

/* In place of an owner.  No owner has this name, because it contains a space. */
#define ALL_OWNERS SLICE_LIT("all owners")

struct authentication {
	struct principal who;
	const char *refused; /* NULL: `who` is valid; else the reason, for the audit log only */
};

enum verdict { VERDICT_DENIED, VERDICT_STEP_UP, VERDICT_GRANTED };

struct decision {
	enum verdict verdict;
	const char *why;      /* fit to show to the caller; if granted, the role that allows it */
	struct grants grants; /* for an API key, memberships are included only if they mattered */
};

struct access_remote { /* an auth server that answers in place of this process */
	void *ctx;
	bool (*authenticate)(void *ctx, struct slice credential, struct arena *mem,
			     struct authentication *out, struct err *err);
	bool (*authorize)(void *ctx, const struct principal *who,
			  const struct access_request *request, struct arena *mem,
			  struct decision *out, struct err *err);
};

struct wallet_options {
	const char *url;          /* the service's public URL; NULL or empty: no wallet sign-in */
	struct slice_list chains; /* CAIP-2 ids that did:pkh may use */
	unsigned register_roles; /* an unknown DID gets these for an owner of its own; 0: refused */
	const char *resolver;    /* URL that a DID is appended to; NULL or empty: none */
};

struct access_options { /* what they point to outlives the access */
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct keys *keys;
	struct secrets *secrets; /* may be NULL */
	struct fetcher *fetcher; /* may be NULL without issuers, resolver and OPA */
	struct oidc *oidc;       /* may be NULL */
	struct wallet_options wallet;
	const char *opa_url; /* NULL or empty: none */
	int64_t opa_timeout_us;
	int64_t session_us; /* lifetime of a session */
	int64_t step_up_us; /* how long a second factor counts as recent */
	struct access_remote remote;
};

struct access { /* the members are for the modules of this folder */
	struct access_options options;
	struct documents docs;
	struct cache *cache;
};

struct access *access_new(const struct access_options *options);
void access_free(struct access *access); /* NULL is fine */

/* Accepts an API key, a session token or an OIDC access token. */
bool access_authenticate(struct access *access, struct slice credential, struct arena *mem,
			 struct authentication *out, struct err *err) MUST_CHECK;

/* For a credential that was valid at `at_us` and has expired: whether its subject's tokens or its API key
 * were revoked since. */
bool access_revoked_since(struct access *access, const struct principal *who, int64_t at_us,
			  bool *out, struct err *err) MUST_CHECK;

/* The principal of a verified API key. */
struct principal access_key_principal(const struct key_identity *key);

/* Decides a request.  Its owner may be ALL_OWNERS. */
bool access_authorize(struct access *access, const struct principal *who,
		      const struct access_request *request, struct arena *mem, struct decision *out,
		      struct err *err) MUST_CHECK;

/* Why a rule that names the action of workers denies a call, or NULL.  A decision is reused for
 * ACCESS_CACHE_US, and while the store or OPA cannot be asked, so that an outage disconnects nobody. */
const char *access_check_worker(struct access *access, const struct principal *who,
				struct ip address, struct arena *mem);

/* All that the caller holds for an owner, from its credential and its memberships. */
bool access_grants(struct access *access, const struct principal *who, struct slice owner,
		   struct grants *out, struct err *err) MUST_CHECK;
