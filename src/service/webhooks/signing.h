/*
 * signing.h -- the secrets with which an endpoint's messages are signed.
 *
 * They are encrypted under the totp_key, or without one under a key from the store's pepper.
 * signing_refresh() encrypts those that are stored in clear.
 */
#pragma once

#include "auth/signature.h"
#include "records/webhook_record.h"
#include "service/fields.h"
#include "service/keys.h"

struct signing { /* what it points to outlives it */
	struct documents docs;
	struct keys *keys;
	struct secrets *secrets; /* may be NULL */
	struct rand *rand;
};

/* The purpose for which the key is derived. */
#define SIGNING_PURPOSE "webhook"

/* The key that encrypts the secrets, if this totp_key is configured. */
struct digest signing_key_from(const struct digest *totp_key);

/* Encrypts a secret under the current key, whose version it sets.  The keys of sites use this too. */
const char *signing_seal(const struct signing *signing, struct slice plain, uint32_t *key_version,
			 struct arena *mem);

/* The reverse.  *out is empty if that version was retired. */
bool signing_unseal(const struct signing *signing, const char *sealed, uint32_t key_version,
		    struct arena *mem, struct slice *out, struct err *err) MUST_CHECK;

/* Gives an endpoint that is about to be stored its first secret, and returns that. */
const char *signing_init(const struct signing *signing, struct webhook *endpoint,
			 struct arena *mem);

/* Replaces the secret of a stored endpoint.  The current one also signs until `previous_until`, and
 * an older one no longer.  *secret is NULL if there is no such endpoint. */
bool signing_rotate(const struct signing *signing, const char *id, int64_t previous_until,
		    struct arena *mem, const char **secret, struct err *err) MUST_CHECK;

/* Encrypts the stored secrets of those of `endpoints` that are in clear or under an old key. */
bool signing_refresh(const struct signing *signing, const struct webhook *endpoints, size_t n,
		     struct err *err) MUST_CHECK;

/* The header webhook-signature, with a signature for each secret that is in use. */
bool signing_header(const struct signing *signing, const struct webhook *endpoint,
		    const struct signed_message *message, struct arena *mem, const char **out,
		    struct err *err) MUST_CHECK;
