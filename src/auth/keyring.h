/*
 * keyring.h -- the server's versioned secrets, as a secrets file or Vault holds them.  Pure.
 *
 *	{ "pepper_1": "...", "pepper_2": "...", "totp_key_1": "...", "audit_key_1": "..." }
 *
 * The highest version of each secret is the current one.  Errors never quote a value.
 */
#pragma once

#include "auth/bytes.h"
#include "json/json_reader.h"

#define KEYRING_MAX 64

enum secret_kind { SECRET_PEPPER, SECRET_TOTP_KEY, SECRET_AUDIT_KEY, SECRET_KINDS };

struct versioned_key {
	enum secret_kind kind;
	uint32_t version; /* from 1 */
	struct digest key;
};

struct keyring {
	struct versioned_key keys[KEYRING_MAX];
	size_t n;
};

/* "pepper"; static storage. */
const char *secret_kind_name(enum secret_kind kind);

/* Reads the object shown above.  ERR_INVALID for an unknown name or a short value. */
bool keyring_parse(const json_t *json, struct keyring *out, struct err *err) MUST_CHECK;

/* One version of a secret, or NULL. */
const struct versioned_key *keyring_find(const struct keyring *ring, enum secret_kind kind,
					 uint32_t version);
/* The highest version of a secret, or NULL. */
const struct versioned_key *keyring_current(const struct keyring *ring, enum secret_kind kind);
