/*
 * password.h -- users with a password, as carried over from ipfs-cluster's Basic authentication.
 *
 * The text of a user is NAME:argon2id:MEMORY_KIB:PASSES:SALT:HASH, where NAME is percent-encoded and
 * the last two are hex.  Argon2's own format has commas, which separate the items of an option.
 */
#pragma once

#include "base/arena.h"
#include "base/attr.h"
#include "base/rand.h"

#define PASSWORD_NAME_MAX 120  /* characters, encoded */
#define PASSWORD_MAX      4096 /* bytes */
#define PASSWORD_SALT_LEN 16
#define PASSWORD_HASH_LEN 32

struct password_user {
	struct slice name; /* encoded; points into the text */
	uint32_t memory_kib, passes;
	uint8_t salt[PASSWORD_SALT_LEN], hash[PASSWORD_HASH_LEN];
};

/* The text of a user, with a new salt.  NULL if the name is empty, or it or the password is too long. */
const char *password_user_text(struct slice name, struct slice password, struct rand *rand,
			       struct arena *mem);

/* False if the text is malformed, or asks for an excessive cost. */
bool password_user_parse(struct slice text, struct password_user *out) MUST_CHECK;

/* Takes tens of milliseconds, and the user's amount of memory. */
bool password_matches(const struct password_user *user, struct slice password);
