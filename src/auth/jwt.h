/*
 * jwt.h -- signed JSON Web Tokens and key sets, validated as RFC 8725 advises.  Pure.
 *
 * The key decides the algorithm, never the token.  Header fields that point to keys (jku, jwk, x5u,
 * x5c) are ignored.  Errors are ERR_INVALID and never quote the token.
 */
#pragma once

#include "auth/public_key.h"
#include "model/pin.h"

#define JWT_MAX  16384
#define JWKS_MAX 64

struct jwks {
	struct public_key *keys;
	size_t n;
	struct slice_list skipped; /* "KID (ALG)" of each key that is for signatures but unusable */
};

/* Reads a key set into `mem`, skipping keys that cannot verify tokens. */
bool jwks_parse(struct slice text, struct arena *mem, struct jwks *out, struct err *err) MUST_CHECK;

/* The key with this id, or for an empty id the set's only key; else NULL. */
const struct public_key *jwks_find(const struct jwks *set, struct slice id);

struct jwt {
	struct json_doc *header, *payload;
	struct slice key_id, issuer; /* not to be trusted before jwt_verify() */
	struct slice signed_part, signature;
};

/* Checks the form of a token.  *out starts zeroed and needs jwt_clear() even after a failure. */
bool jwt_parse(struct slice text, struct arena *mem, struct jwt *out, struct err *err) MUST_CHECK;
void jwt_clear(struct jwt *jwt);

static inline void jwt_clear_at_scope_end(struct jwt *jwt)
{
	jwt_clear(jwt);
}

struct jwt_expected {
	const char *issuer, *audience;
	int64_t now_us;
};

/* Checks signature, times, issuer, audience and token type.  *expires_at is the last moment, in us,
 * at which the token is accepted, which allows for a minute of clock skew. */
bool jwt_verify(const struct jwt *jwt, const struct public_key *key,
		const struct jwt_expected *expected, int64_t *expires_at,
		struct err *err) MUST_CHECK;

/* A NumericDate claim in us; false if it is absent, not a number or out of range. */
bool jwt_time(const json_t *claim, int64_t *us) MUST_CHECK;

/* The claim iat in us, or 0 without one. */
int64_t jwt_issued_at(const struct jwt *jwt);

/* True if the token is evidently an ID token: nothing marks it as an access token, and it has a claim
 * that only ID tokens have, or is addressed to the client and has no scope. */
bool jwt_is_id_token(const struct jwt *jwt, const char *client_id);
