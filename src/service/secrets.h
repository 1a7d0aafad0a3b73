/*
 * secrets.h -- the keyring (auth/keyring.h), loaded from a file or from Vault's KV engine.
 *
 * A failed reload keeps the previous secrets.  The functions that look secrets up accept NULL for a
 * server without any.  Any thread.
 */
#pragma once

#include "auth/keyring.h"
#include "base/clock.h"
#include "http_client/fetch.h"

struct secrets_options {              /* what they point to outlives the secrets */
	const char *file;             /* exactly one of this and vault_url is not empty */
	const char *vault_url;        /* of the secret: https://HOST/v1/MOUNT/data/PATH */
	const char *vault_token_file; /* read for each reload, so an agent may renew it */
	struct fetcher *fetcher;
	struct clock *clock;
};

struct secrets;

/* Fails if the secrets cannot be loaded. */
bool secrets_open(const struct secrets_options *options, struct secrets **out,
		  struct err *err) MUST_CHECK;
void secrets_free(struct secrets *secrets); /* NULL is fine */
DEFINE_CLEANUP(struct secrets, secrets_free)

/* Loads them again. */
bool secrets_reload(struct secrets *secrets, struct err *err) MUST_CHECK;

/* Renews the Vault token if it is renewable.  *lifetime_us becomes the time that it is then good for,
 * or 0 if it was not renewed. */
bool secrets_renew_token(struct secrets *secrets, int64_t *lifetime_us, struct err *err) MUST_CHECK;

/* The current version of a secret; its version is 0 if there is none. */
struct versioned_key secrets_current(struct secrets *secrets, enum secret_kind kind);

/* One version.  out->version is 0 if that version was retired.  A version above the current one
 * triggers a reload, since another server may have seen it first; if it is still unknown then, that
 * is ERR_UNAVAILABLE. */
bool secrets_find(struct secrets *secrets, enum secret_kind kind, uint32_t version,
		  struct versioned_key *out, struct err *err) MUST_CHECK;
