/*
 * personal.h -- the per-owner keys that encrypt the personal fields of audit records.
 *
 * The hash chain covers the ciphertext.  Destroying an owner's key therefore erases those fields and
 * keeps the chain verifiable.  Records of callers without an owner share one key.
 */
#pragma once

#include "auth/bytes.h"
#include "service/document_cache.h"

struct personal_keys {
	struct documents docs;
	struct cache *cache;
	struct rand *rand;
	struct single_flight *creations; /* by owner */
};

/* The owner's key, which is created if there is none. */
bool personal_key_ensure(const struct personal_keys *keys, struct slice owner, struct digest *out,
			 struct err *err) MUST_CHECK;

/* The owner's key if there is one. */
bool personal_key_find(const struct personal_keys *keys, struct slice owner, struct digest *out,
		       bool *found, struct err *err) MUST_CHECK;

/* Makes `body`, the document of a key from another store, one that also keeps `stored` in use. */
void personal_keys_join(json_t *body, const json_t *stored);

/* A fingerprint, by which a record names its key. */
const char *personal_key_name(const struct digest *key, struct arena *mem);

enum personal_state { PERSONAL_READABLE, PERSONAL_ERASED, PERSONAL_UNREADABLE };

/* Decrypts the personal fields of a record into *plain.  One that cannot be decrypted counts as
 * erased only if the destruction of its key is on record, or if it names no key, as those of earlier
 * releases do. */
bool personal_open(const struct personal_keys *keys, struct slice owner, const json_t *record,
		   struct arena *mem, struct slice *plain, enum personal_state *out,
		   struct err *err) MUST_CHECK;

/* Destroys the owner's key, and records that.  Other servers forget it within 30 seconds. */
bool personal_key_destroy(const struct personal_keys *keys, struct slice owner, bool *found,
			  struct err *err) MUST_CHECK;
