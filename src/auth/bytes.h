/* bytes.h -- hashes, authenticated encryption and text encodings for credentials.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/hex.h"
#include "base/rand.h"

#define DIGEST_LEN 32

struct digest { /* also a 256-bit key */
	uint8_t bytes[DIGEST_LEN];
};

static inline struct slice digest_slice(const struct digest *digest)
{
	return SLICE_OF(digest->bytes, DIGEST_LEN);
}

/* SHA-256 of the concatenation of `n` parts. */
struct digest digest_of_parts(const struct slice *parts, size_t n);

static inline struct digest digest_of(struct slice bytes)
{
	return digest_of_parts(&bytes, 1);
}

/* HMAC-SHA256. */
struct digest digest_keyed(const struct digest *key, struct slice bytes);

/* Compares in a time that depends only on the lengths. */
bool secret_eq(struct slice a, struct slice b);

/* Encrypts with ChaCha20-Poly1305 under a random nonce.  Returns base64url text. */
const char *seal(const struct digest *key, struct slice plain, struct rand *rand,
		 struct arena *mem);
/* False if the text was not sealed with this key, or was changed. */
bool unseal(const struct digest *key, struct slice text, struct arena *mem,
	    struct slice *out) MUST_CHECK;

/* RFC 4648 section 5, without padding. */
const char *base64url_text(struct slice bytes, struct arena *mem);
/* Accepts only what base64url_text() produces. */
bool base64url_parse(struct slice text, struct arena *mem, struct slice *out) MUST_CHECK;

/* Lower case. */
const char *hex_text(struct slice bytes, struct arena *mem);
/* `n` random bytes as hex. */
const char *hex_random(struct rand *rand, size_t n, struct arena *mem);
