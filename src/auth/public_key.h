/* public_key.h -- public keys that verify signatures, each bound to one algorithm.  Pure. */
#pragma once

#include "json/json_reader.h"

enum signature_alg {
	ALG_RS256,
	ALG_PS256,
	ALG_ES256,
	ALG_ES256K,
	ALG_EDDSA,
	ALG_RS384,
	ALG_RS512,
	ALG_ES384,
	SIGNATURE_ALGS
};

struct public_key { /* plain bytes, in the arena that it was parsed into */
	enum signature_alg alg;
	struct slice id;       /* `kid` of a JWK; may be empty */
	struct slice material; /* RSA modulus, SEC 1 point, or Ed25519 key */
	struct slice exponent; /* RSA */
};

/* The JOSE name, such as "RS256"; static storage. */
const char *signature_alg_name(enum signature_alg alg);

/* False if `use` or `key_ops` reserves a JWK for another purpose. */
bool jwk_is_for_signatures(const json_t *jwk);

/* Reads a JWK (RFC 7517).  False for keys that are malformed, weak, not for signatures or of an
 * unsupported algorithm.  An RSA key without `alg` is bound to RS256. */
bool public_key_from_jwk(const json_t *jwk, struct arena *mem, struct public_key *out) MUST_CHECK;

/* Reads "z" + base58 of a multicodec Ed25519, secp256k1 or P-256 key, as did:key has it. */
bool public_key_from_multibase(struct slice text, struct arena *mem,
			       struct public_key *out) MUST_CHECK;

/* Reads publicKeyBase58 of a DID's verification method, whose `type` gives the curve. */
bool public_key_from_base58(struct slice type, struct slice text, struct arena *mem,
			    struct public_key *out) MUST_CHECK;

/* Checks a signature.  ECDSA signatures are r and s, 32 bytes each or 48 for ES384. */
bool public_key_verify(const struct public_key *key, struct slice message,
		       struct slice signature) MUST_CHECK;
