/*
 * keys.h -- API keys in the store: make, list, revoke, rotate, verify.
 *
 * A key that was verified is remembered for 30 s, one that is not there for 5 s; so a
 * revocation holds at once in this process and within 30 s in others.  Whatever is wrong
 * with a key, the answer is the same and takes as long.
 *
 * A stored hash is followed by the version of its pepper, unless that is the store's own.  When a
 * newer pepper is configured, a key is rehashed at its next use.
 *
 * Any thread; no lock is held across a call of the store.
 */
#pragma once

#include "auth/api_key.h"
#include "base/arena.h"
#include "base/clock.h"
#include "base/rand.h"
#include "service/secrets.h"
#include "store/store.h"

#define KEYS_NAME_MAX   64         /* bytes */
#define KEYS_OVERLAP_US US_PER_DAY /* an old secret stays good so long, by default */
#define KEYS_ADMIN      "admin"    /* the owner of the first key */

struct keys;

/* Makes the pepper if the store has none. */
bool keys_open(struct store *store, struct clock *clock, struct rand *rand, struct keys **out,
	       struct err *err) MUST_CHECK;
void keys_free(struct keys *keys); /* NULL is fine */
DEFINE_CLEANUP(struct keys, keys_free)

/* Takes peppers from `secrets`, which outlive the keys.  Call it before any other use. */
void keys_use_secrets(struct keys *keys, struct secrets *secrets);

/* A key for another purpose, derived from the store's own pepper. */
struct digest keys_derive(const struct keys *keys, const char *purpose);

/* The version of the pepper in a stored hash; 0 for a pepper that is in the store. */
uint32_t keys_pepper_version(struct slice hash);

struct key_wish {
	struct slice owner, name;
	enum key_scope scope;
	int64_t expires_at; /* us; 0 = never */
};

/* A new key: `text` is the only place where its secret stands.  *row is in `mem`.  Its owner is
 * listed from now on (store_owners()); one whose keys an older program made is from his next one
 * on. */
bool keys_create(struct keys *keys, const struct key_wish *wish, struct arena *mem,
		 struct api_key_text *text, const struct api_key **row, struct err *err) MUST_CHECK;

/* Up to `limit` keys of `owner` (empty: of all) in order of their ids after `after`;
 * *more tells whether there can be others after the last one. */
bool keys_list(struct keys *keys, struct slice owner, struct slice after, size_t limit,
	       struct arena *mem, const struct api_key ***out, size_t *n, bool *more,
	       struct err *err) MUST_CHECK;

/* Ends a key of `owner` for ever; *found false if there is none. */
bool keys_revoke(struct keys *keys, struct slice owner, struct slice id, struct arena *mem,
		 bool *found, struct err *err) MUST_CHECK;

/* Gives a key that is good a new secret; the old one stays good for `overlap_us`, one from
 * before that does not.  *row is NULL if there is no such key. */
bool keys_rotate(struct keys *keys, struct slice owner, struct slice id, int64_t overlap_us,
		 struct arena *mem, struct api_key_text *text, const struct api_key **row,
		 struct err *err) MUST_CHECK;

/* A hash followed by the pepper that it was made with. */
#define KEYS_PORTABLE_HASH_LEN (API_KEY_HASH_LEN + API_KEY_PEPPER_LEN)

/* The row in a form that is valid in any store with the same configured peppers. */
struct api_key keys_export(const struct keys *keys, const struct api_key *row, struct arena *mem);

struct key_identity { /* who a good key speaks for */
	char owner[OWNER_MAX + 1];
	char key_id[API_KEY_ID_LEN + 1];
	uint8_t scopes;
	int64_t expires_at; /* us; 0 = never */
};

/* *good false: malformed, unknown, wrong secret, expired or revoked. */
bool keys_verify(struct keys *keys, struct slice text, struct key_identity *out, bool *good,
		 struct err *err) MUST_CHECK;

struct key_stamp {        /* which of a key's secrets was presented */
	int64_t rotation; /* the key's prev_until, which each rotation changes; -1 for the old secret */
	int64_t secret; /* a fingerprint of its stored hash; 0: unknown */
};

/* The stamp of a key that was verified.  If it has been rotated since, the stamp is valid no longer
 * than its secret. */
bool keys_stamp(struct keys *keys, struct slice text, struct key_stamp *out,
		struct err *err) MUST_CHECK;

/* Whether the key is active and the stamped secret still works.  For an unknown secret, that holds
 * unless an overlap has ended since `used_at`.  The key counts as active for `grace_us` after it expires. */
bool keys_stamp_holds(struct keys *keys, struct slice id, struct key_stamp stamp, int64_t used_at,
		      int64_t grace_us, bool *holds, struct err *err) MUST_CHECK;

/* Whether the key was revoked or is gone, whatever its expiry. */
bool keys_is_revoked(struct keys *keys, struct slice id, bool *out, struct err *err) MUST_CHECK;

/* As keys_verify(), from memory alone, for what is told also while the store does not answer: who speaks for
 * whom as this process has seen it last, within a day.  False: it knows no good key like that;
 * keys_verify() may. */
bool keys_recall(struct keys *keys, struct slice text, struct key_identity *out) MUST_CHECK;
/* Reads the key again that keys_recall() has told of last, if that was long ago. */
bool keys_read_again(struct keys *keys, struct err *err) MUST_CHECK;

/* Sees to it that `dir`/admin.key holds a good key of the owner "admin" with scope admin,
 * and that only this user can read it: makes one where there is none. */
bool keys_ensure_admin(struct keys *keys, const char *dir, struct err *err) MUST_CHECK;

/* The same, but makes a key only if the store has no live admin key. */
bool keys_ensure_first_admin(struct keys *keys, const char *dir, struct err *err) MUST_CHECK;

/* Has `changed` called after each key that is made, revoked or rotated here.  Before concurrent use. */
void keys_watch(struct keys *keys, void (*changed)(void *ctx), void *ctx);

/* Another server has changed a key: each is read again at its next use. */
void keys_forget_cached(struct keys *keys);
