#include "service/keys.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/text_input.h"
#include "store/schema.h"

#define SLOTS     4096 /* direct-mapped by id */
#define GOOD_US   (30 * US_PER_S)
#define RECALL_US US_PER_DAY
#define ABSENT_US (5 * US_PER_S)
#define PEPPER    "api_key_pepper"

#define VERSIONED_HASH_LEN (API_KEY_HASH_LEN + sizeof(uint32_t))

struct slot {
	char id[API_KEY_ID_LEN];
	bool used, present;
	bool proven; /* the key with the digest `text` was checked against `hash` */
	uint8_t scopes;
	uint8_t owner_len;
	uint32_t pepper_version;
	int64_t read_at; /* mono us */
	int64_t prev_until, expires_at, revoked_at;
	uint8_t hash[API_KEY_HASH_LEN], prev_hash[API_KEY_HASH_LEN], text[API_KEY_HASH_LEN];
	uint8_t pepper[API_KEY_PEPPER_LEN], prev_pepper[API_KEY_PEPPER_LEN];
	char owner[OWNER_MAX];
};

struct keys {
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct secrets *secrets; /* may be NULL */
	EVP_MD *sha256;          /* fetched once: looking it up costs more than using it */
	uint8_t pepper[API_KEY_PEPPER_LEN];
	pthread_mutex_t lock;
	uint64_t epoch; /* grows with every change here: what was read before is not kept */
	char recalled[API_KEY_ID_LEN]; /* and not read again since; empty: none */
	_Atomic int64_t stale_before;  /* mono; what was read earlier is read again */
	void (*changed)(void *ctx);    /* may be NULL */
	void *changed_ctx;
	struct slot slots[SLOTS];
};

static bool load_pepper(struct keys *k, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct setting *row = NULL;

	while (!row) {
		struct setting want = { .name = SLICE_LIT(PEPPER) };
		uint8_t fresh[API_KEY_PEPPER_LEN];
		bool done;

		if (!store_setting(k->store, want.name, mem, &row, err))
			return false;
		if (row)
			break;
		rand_fill(k->rand, fresh, sizeof(fresh));
		want.value = SLICE_OF(fresh, sizeof(fresh));
		if (!store_swap_row(k->store, TABLE_SETTINGS, NULL, &want, &done, err))
			return false;
	}
	if (row->value.len != API_KEY_PEPPER_LEN)
		return err_set(err, ERR_CORRUPT, "the setting " PEPPER " has %zu bytes, not %d",
			       row->value.len, API_KEY_PEPPER_LEN);
	memcpy(k->pepper, row->value.ptr, sizeof(k->pepper));
	return true;
}

bool keys_open(struct store *store, struct clock *clock, struct rand *rand, struct keys **out,
	       struct err *err)
{
	CLEANUP(keys_free) struct keys *k = xcalloc(1, sizeof(*k));

	k->store = store;
	k->clock = clock;
	k->rand = rand;
	pthread_mutex_init(&k->lock, NULL);
	k->sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
	assert(k->sha256);
	if (!load_pepper(k, err))
		return err_wrap(err, "cannot load the API keys");
	*out = TAKE(k);
	return true;
}

void keys_free(struct keys *keys)
{
	if (!keys)
		return;
	EVP_MD_free(keys->sha256);
	pthread_mutex_destroy(&keys->lock);
	OPENSSL_cleanse(keys->pepper, sizeof(keys->pepper));
	xfree(keys);
}

void keys_use_secrets(struct keys *keys, struct secrets *secrets)
{
	keys->secrets = secrets;
}

struct digest keys_derive(const struct keys *keys, const char *purpose)
{
	struct digest pepper;

	memcpy(pepper.bytes, keys->pepper, sizeof(pepper.bytes));
	return digest_keyed(&pepper, slice_str(purpose));
}

uint32_t keys_pepper_version(struct slice hash)
{
	uint32_t version = 0;

	if (hash.len == VERSIONED_HASH_LEN)
		memcpy(&version, hash.ptr + API_KEY_HASH_LEN, sizeof(version));
	return be32toh(version);
}

/* The stored form of a secret under the current pepper. */
static struct slice hash_secret(struct keys *k, struct slice secret, struct arena *mem)
{
	const struct versioned_key pepper = secrets_current(k->secrets, SECRET_PEPPER);
	uint8_t *hash = arena_alloc(mem, VERSIONED_HASH_LEN);
	uint32_t version = htobe32(pepper.version);

	api_key_hash(pepper.version ? pepper.key.bytes : k->pepper, secret, hash);
	memcpy(hash + API_KEY_HASH_LEN, &version, sizeof(version));
	return SLICE_OF(hash, pepper.version ? VERSIONED_HASH_LEN : API_KEY_HASH_LEN);
}

/* ---- cache ------------------------------------------------------------------------------ */

static struct slot *slot_of(struct keys *k, struct slice id)
{
	return &k->slots[slice_hash(id) % SLOTS];
}

static void forget(struct keys *k, struct slice id)
{
	pthread_mutex_lock(&k->lock);
	slot_of(k, id)->used = false;
	k->epoch++;
	pthread_mutex_unlock(&k->lock);
	if (k->changed)
		k->changed(k->changed_ctx);
}

void keys_watch(struct keys *keys, void (*changed)(void *ctx), void *ctx)
{
	keys->changed = changed;
	keys->changed_ctx = ctx;
}

void keys_forget_cached(struct keys *keys)
{
	pthread_mutex_lock(&keys->lock);
	keys->stale_before = clock_mono_us(keys->clock);
	keys->epoch++;
	pthread_mutex_unlock(&keys->lock);
}

static bool remembered(struct keys *k, struct slice id, struct slot *out, uint64_t *epoch)
{
	pthread_mutex_lock(&k->lock);
	*out = *slot_of(k, id);
	*epoch = k->epoch;
	pthread_mutex_unlock(&k->lock);
	return out->used && memcmp(out->id, id.ptr, API_KEY_ID_LEN) == 0;
}

static bool is_fresh(const struct keys *k, const struct slot *slot)
{
	return slot->read_at >= k->stale_before &&
	       clock_mono_us(k->clock) - slot->read_at < (slot->present ? GOOD_US : ABSENT_US);
}

static void remember(struct keys *k, const struct slot *slot, uint64_t epoch)
{
	pthread_mutex_lock(&k->lock);
	if (k->epoch == epoch)
		*slot_of(k, SLICE_OF(slot->id, API_KEY_ID_LEN)) = *slot;
	pthread_mutex_unlock(&k->lock);
}

static bool is_hash(struct slice hash)
{
	return hash.len == API_KEY_HASH_LEN || hash.len == VERSIONED_HASH_LEN ||
	       hash.len == KEYS_PORTABLE_HASH_LEN;
}

/* A retired pepper becomes zeros, under which no secret matches. */
static bool find_pepper(const struct keys *k, struct slice hash, uint8_t out[API_KEY_PEPPER_LEN],
			struct err *err)
{
	uint32_t version = keys_pepper_version(hash);
	struct versioned_key found;

	if (version && !secrets_find(k->secrets, SECRET_PEPPER, version, &found, err))
		return false;
	memcpy(out,
	       version                              ? found.key.bytes
	       : hash.len == KEYS_PORTABLE_HASH_LEN ? hash.ptr + API_KEY_HASH_LEN
						    : k->pepper,
	       API_KEY_PEPPER_LEN);
	return true;
}

static void slot_from_row(struct slot *slot, const struct api_key *row)
{
	slot->pepper_version = keys_pepper_version(row->hash);
	slot->present = true;
	slot->scopes = row->scopes;
	slot->prev_until = row->prev_until;
	slot->expires_at = row->expires_at;
	slot->revoked_at = row->revoked_at;
	slot->owner_len = (uint8_t)row->owner.len;
	memcpy(slot->owner, row->owner.ptr, row->owner.len);
	memcpy(slot->hash, row->hash.ptr, API_KEY_HASH_LEN);
	if (is_hash(row->prev_hash))
		memcpy(slot->prev_hash, row->prev_hash.ptr, API_KEY_HASH_LEN);
	else
		slot->prev_until = 0;
}

static bool load_slot(struct keys *k, struct slice id, uint64_t epoch, struct slot *out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct api_key want = { .key_id = id };
	const struct api_key *row;
	const void *found;

	*out = (struct slot){ .used = true, .read_at = clock_mono_us(k->clock) };
	memcpy(out->id, id.ptr, API_KEY_ID_LEN);
	if (!store_row(k->store, TABLE_API_KEYS, &want, mem, &found, err))
		return false;
	row = found;
	if (row && (!is_hash(row->hash) || row->owner.len > OWNER_MAX))
		return err_set(err, ERR_CORRUPT, "the stored API key %.*s is malformed",
			       SLICE_FMT(id));
	if (row && (!find_pepper(k, row->hash, out->pepper, err) ||
		    !find_pepper(k, row->prev_hash, out->prev_pepper, err)))
		return false;
	if (row)
		slot_from_row(out, row);
	remember(k, out, epoch);
	return true;
}

/* ---- verify ----------------------------------------------------------------------------- */

/* Every step is taken for unknown keys too. */
static bool secret_matches(const struct slot *slot, struct slice secret, int64_t now_us)
{
	uint8_t hash[API_KEY_HASH_LEN];
	bool is_new, is_old;

	api_key_hash(slot->pepper, secret, hash);
	is_new = api_key_hash_eq(hash, slot->hash);
	api_key_hash(slot->prev_pepper, secret, hash);
	is_old = api_key_hash_eq(hash, slot->prev_hash) & (now_us < slot->prev_until);
	return slot->present & (is_new | is_old);
}

static bool is_active(const struct slot *slot, int64_t now_us)
{
	return slot->present && !slot->revoked_at &&
	       (!slot->expires_at || slot->expires_at > now_us);
}

/* Is `text` a good key, as `slot` has it? */
static bool speaks(struct keys *k, struct slot *slot, struct slice text, struct slice secret,
		   uint64_t epoch, struct key_identity *out)
{
	int64_t now_us = clock_wall_us(k->clock);
	uint8_t digest[API_KEY_HASH_LEN];

	/* A proven current secret is told by a plain hash: the HMAC costs ten times that. */
	EVP_Digest(text.ptr, text.len, digest, NULL, k->sha256, NULL);
	if (!(slot->proven && api_key_hash_eq(digest, slot->text))) {
		if (!secret_matches(slot, secret, now_us))
			return false;
		/* What is good for a time only has to be looked at again. */
		if (slot->prev_until <= now_us) {
			slot->proven = true;
			memcpy(slot->text, digest, sizeof(digest));
			remember(k, slot, epoch);
		}
	}
	if (!is_active(slot, now_us))
		return false;
	*out = (struct key_identity){ .scopes = slot->scopes, .expires_at = slot->expires_at };
	memcpy(out->owner, slot->owner, slot->owner_len);
	memcpy(out->key_id, slot->id, API_KEY_ID_LEN);
	return true;
}

/* Stores `secret` under the current pepper if it is the key's current secret. */
static bool rehash(struct keys *k, const struct slot *slot, struct slice secret, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct api_key next = { .key_id = SLICE_OF(slot->id, API_KEY_ID_LEN) };
	uint8_t hash[API_KEY_HASH_LEN];
	const struct api_key *row;
	const void *found;
	bool done;

	api_key_hash(slot->pepper, secret, hash);
	if (!api_key_hash_eq(hash, slot->hash))
		return true;
	if (!store_row(k->store, TABLE_API_KEYS, &next, mem, &found, err))
		return false;
	row = found;
	if (row && is_hash(row->hash) && api_key_hash_eq(row->hash.ptr, hash)) {
		next = *row;
		next.hash = hash_secret(k, secret, mem);
		if (!store_swap_row(k->store, TABLE_API_KEYS, row, &next, &done, err))
			return false;
	}
	forget(k, next.key_id);
	return true;
}

/* The key works either way.  After a failure, the next attempt waits for the cache to expire. */
static void upgrade_pepper(struct keys *k, struct slot *slot, struct slice secret, uint64_t epoch)
{
	uint32_t current = secrets_current(k->secrets, SECRET_PEPPER).version;
	struct err err;

	if (slot->pepper_version >= current || rehash(k, slot, secret, &err))
		return;
	log_err(LOG_WARN, &err, "cannot rehash an API key");
	slot->pepper_version = current;
	remember(k, slot, epoch);
}

/* Never 0. */
static int64_t fingerprint(const uint8_t hash[API_KEY_HASH_LEN])
{
	const struct digest digest = digest_of(SLICE_OF(hash, API_KEY_HASH_LEN));
	uint64_t bits;

	memcpy(&bits, digest.bytes, sizeof(bits));
	return (int64_t)(be64toh(bits) >> 12) + 1;
}

/* Reads the row, because an auth server may have verified a secret that is newer than the cache. */
bool keys_stamp(struct keys *keys, struct slice text, struct key_stamp *out, struct err *err)
{
	uint8_t hash[API_KEY_HASH_LEN];
	struct slice id, secret;
	struct slot slot;
	uint64_t epoch;

	if (!api_key_parse(text, &id, &secret))
		return err_set(err, ERR_INVALID, "the credential is not an API key");
	remembered(keys, id, &slot, &epoch);
	if (!load_slot(keys, id, epoch, &slot, err))
		return err_wrap(err, "cannot verify an API key");
	api_key_hash(slot.pepper, secret, hash);
	out->rotation = api_key_hash_eq(hash, slot.hash) ? slot.prev_until : -1;
	if (out->rotation < 0)
		api_key_hash(slot.prev_pepper, secret, hash);
	out->secret = fingerprint(hash);
	return true;
}

static bool find_slot(struct keys *keys, struct slice id, struct slot *slot, struct err *err)
{
	uint64_t epoch;

	*slot = (struct slot){ 0 };
	if (id.len != API_KEY_ID_LEN ||
	    (remembered(keys, id, slot, &epoch) && is_fresh(keys, slot)))
		return true;
	return load_slot(keys, id, epoch, slot, err) || err_wrap(err, "cannot verify an API key");
}

bool keys_is_revoked(struct keys *keys, struct slice id, bool *out, struct err *err)
{
	struct slot slot;

	if (!find_slot(keys, id, &slot, err))
		return false;
	*out = !slot.present || slot.revoked_at;
	return true;
}

/* A new pepper changes the hash of the current secret, so that one is known by its rotation. */
bool keys_stamp_holds(struct keys *keys, struct slice id, struct key_stamp stamp, int64_t used_at,
		      int64_t grace_us, bool *holds, struct err *err)
{
	const int64_t now_us = clock_wall_us(keys->clock);
	struct slot slot;

	if (!find_slot(keys, id, &slot, err))
		return false;
	if (stamp.secret == 0)
		*holds = used_at >= slot.prev_until || now_us < slot.prev_until;
	else
		*holds = stamp.rotation == slot.prev_until ||
			 (now_us < slot.prev_until && stamp.secret == fingerprint(slot.prev_hash));
	*holds = *holds && is_active(&slot, now_us - grace_us);
	return true;
}

bool keys_verify(struct keys *keys, struct slice text, struct key_identity *out, bool *good,
		 struct err *err)
{
	struct slice id, secret;
	struct slot slot;
	uint64_t epoch;

	*good = false;
	if (!api_key_parse(text, &id, &secret))
		return true;
	if (!(remembered(keys, id, &slot, &epoch) && is_fresh(keys, &slot)) &&
	    !load_slot(keys, id, epoch, &slot, err))
		return err_wrap(err, "cannot verify an API key");
	*good = speaks(keys, &slot, text, secret, epoch, out);
	if (*good)
		upgrade_pepper(keys, &slot, secret, epoch);
	return true;
}

bool keys_recall(struct keys *keys, struct slice text, struct key_identity *out)
{
	struct slice id, secret;
	struct slot slot;
	uint64_t epoch;

	if (!api_key_parse(text, &id, &secret) || !remembered(keys, id, &slot, &epoch) ||
	    clock_mono_us(keys->clock) - slot.read_at >= RECALL_US ||
	    !speaks(keys, &slot, text, secret, epoch, out))
		return false;
	if (!is_fresh(keys, &slot)) {
		pthread_mutex_lock(&keys->lock);
		memcpy(keys->recalled, slot.id, API_KEY_ID_LEN);
		pthread_mutex_unlock(&keys->lock);
	}
	return true;
}

bool keys_read_again(struct keys *keys, struct err *err)
{
	char id[API_KEY_ID_LEN];
	struct slot slot;
	uint64_t epoch;

	pthread_mutex_lock(&keys->lock);
	memcpy(id, keys->recalled, API_KEY_ID_LEN);
	keys->recalled[0] = '\0';
	epoch = keys->epoch;
	pthread_mutex_unlock(&keys->lock);
	return !*id || load_slot(keys, SLICE_OF(id, API_KEY_ID_LEN), epoch, &slot, err);
}

/* ---- care ------------------------------------------------------------------------------- */

/* Gives an owner a row if he has none: who has a key is listed. */
static bool enter_owner(struct keys *k, struct slice owner, struct err *err)
{
	const struct owner_row row = { .owner = owner, .updated_at = clock_wall_us(k->clock) };
	bool ignored;

	return store_swap_row(k->store, TABLE_OWNERS, NULL, &row, &ignored, err);
}

bool keys_create(struct keys *keys, const struct key_wish *wish, struct arena *mem,
		 struct api_key_text *text, const struct api_key **row, struct err *err)
{
	struct api_key *key = arena_new_of(mem, struct api_key);
	bool done;

	assert(owner_valid(wish->owner) && wish->name.len <= KEYS_NAME_MAX);
	api_key_make(keys->rand, NULL, text);
	*key = (struct api_key){
		.key_id = arena_copy(mem, text->id),
		.owner = arena_copy(mem, wish->owner),
		.name = arena_copy(mem, wish->name),
		.scopes = (uint8_t)wish->scope,
		.hash = hash_secret(keys, text->secret, mem),
		.created_at = clock_wall_us(keys->clock),
		.expires_at = wish->expires_at,
	};
	if (!enter_owner(keys, key->owner, err) ||
	    !store_swap_row(keys->store, TABLE_API_KEYS, NULL, key, &done, err))
		return false;
	if (!done) /* 71 random bits were taken already */
		return err_set(err, ERR_INTERNAL, "the new API key's id is already in use; retry");
	forget(keys, key->key_id);
	*row = key;
	return true;
}

bool keys_list(struct keys *keys, struct slice owner, struct slice after, size_t limit,
	       struct arena *mem, const struct api_key ***out, size_t *n, bool *more,
	       struct err *err)
{
	CLEANUP(arena_free) struct arena *page = arena_new();
	CLEANUP(arena_free) struct arena *page_before = arena_new(); /* *position is there */
	struct api_key from = { .key_id = after };
	const void **rows, *position = after.len ? &from : NULL;
	size_t found = 0, n_rows;

	*out = arena_new_array(mem, const struct api_key *, limit);
	do {
		struct arena *oldest = page_before;

		page_before = page;
		page = oldest;
		arena_reset(page);
		if (!store_rows(keys->store, TABLE_API_KEYS, position, limit, page, &rows, &n_rows,
				err))
			return false;
		for (size_t i = 0; i < n_rows && found < limit; i++) {
			const struct api_key *row = position = rows[i];

			if (owner.len == 0 || slice_eq(row->owner, owner))
				(*out)[found++] = row_copy(TABLE_API_KEYS, row, mem);
		}
	} while (found < limit && n_rows == limit);
	*n = found;
	*more = found == limit;
	return true;
}

/* The key `id` of `owner`, NULL if there is none. */
static bool find_key(struct keys *keys, struct slice owner, struct slice id, struct arena *mem,
		     const struct api_key **out, struct err *err)
{
	struct api_key want = { .key_id = id };
	const void *found;

	if (!store_row(keys->store, TABLE_API_KEYS, &want, mem, &found, err))
		return false;
	*out = found && slice_eq(((const struct api_key *)found)->owner, owner) ? found : NULL;
	return true;
}

static bool revoke_key(struct keys *keys, struct slice owner, struct slice id, struct arena *mem,
		       bool *found, struct err *err)
{
	const struct api_key *row;
	struct api_key next;
	bool done = false;

	while (!done) {
		if (!find_key(keys, owner, id, mem, &row, err))
			return false;
		*found = row && row->revoked_at == 0;
		if (!*found)
			return true;
		next = *row;
		next.revoked_at = clock_wall_us(keys->clock);
		if (!store_swap_row(keys->store, TABLE_API_KEYS, row, &next, &done, err))
			return false;
	}
	return true;
}

bool keys_revoke(struct keys *keys, struct slice owner, struct slice id, struct arena *mem,
		 bool *found, struct err *err)
{
	bool ok = revoke_key(keys, owner, id, mem, found, err);

	forget(keys, id); /* also if nobody knows whether it is done, or somebody else was faster */
	return ok;
}

bool keys_rotate(struct keys *keys, struct slice owner, struct slice id, int64_t overlap_us,
		 struct arena *mem, struct api_key_text *text, const struct api_key **row,
		 struct err *err)
{
	struct api_key *next = arena_new_of(mem, struct api_key);
	const struct api_key *old;
	bool done = false;

	*row = NULL;
	while (!done) {
		int64_t now_us = clock_wall_us(keys->clock);

		if (!find_key(keys, owner, id, mem, &old, err))
			return false;
		if (!old || old->revoked_at || (old->expires_at && old->expires_at <= now_us))
			return true;
		api_key_make(keys->rand, &id, text);
		*next = *old;
		next->hash = hash_secret(keys, text->secret, mem);
		next->prev_hash = old->hash;
		next->prev_until = now_us + overlap_us;
		next->prev_until -= next->prev_until == old->prev_until; /* see struct key_stamp */
		if (!store_swap_row(keys->store, TABLE_API_KEYS, old, next, &done, err))
			return false;
	}
	forget(keys, id);
	*row = next;
	return true;
}

static struct slice portable_hash(const struct keys *k, struct slice hash, struct arena *mem)
{
	uint8_t bytes[KEYS_PORTABLE_HASH_LEN];

	if (hash.len != API_KEY_HASH_LEN)
		return hash;
	memcpy(bytes, hash.ptr, API_KEY_HASH_LEN);
	memcpy(bytes + API_KEY_HASH_LEN, k->pepper, API_KEY_PEPPER_LEN);
	return arena_copy(mem, SLICE_OF(bytes, sizeof(bytes)));
}

struct api_key keys_export(const struct keys *keys, const struct api_key *row, struct arena *mem)
{
	struct api_key out = *row;

	out.hash = portable_hash(keys, row->hash, mem);
	out.prev_hash = portable_hash(keys, row->prev_hash, mem);
	return out;
}

/* ---- the first key ---------------------------------------------------------------------- */

/* Does the file hold a good admin key?  One that cannot be read holds none. */
static bool admin_file_good(struct keys *keys, const char *path, bool *good, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct key_identity who;
	struct err unreadable;
	const char *text;

	*good = false;
	if (!text_read_value(path, mem, &text, &unreadable))
		return true;
	return keys_verify(keys, slice_str(text), &who, good, err) &&
	       (*good = *good && key_scope_allows(who.scopes, SCOPE_ADMIN), true);
}

static bool write_file(int fd, const char *text)
{
	size_t len = strlen(text);

	return write(fd, text, len) == (ssize_t)len && write(fd, "\n", 1) == 1 && fsync(fd) == 0;
}

/* Whole or not at all: written beside and renamed. */
static bool write_admin_file(const char *dir, const char *path, const char *text, struct err *err)
{
	char beside[4096];
	bool ok;
	int fd;

	if (snprintf(beside, sizeof(beside), "%s/admin.key.new", dir) >= (int)sizeof(beside))
		return err_set(err, ERR_INVALID, "the path of the data directory is too long");
	unlink(beside);
	fd = open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return err_set(err, ERR_INTERNAL, "%s: %s", beside, strerror(errno));
	ok = write_file(fd, text);
	close(fd);
	if (!ok || rename(beside, path) != 0)
		return err_set(err, ERR_INTERNAL, "%s: %s", path, strerror(errno));
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd >= 0) {
		fsync(fd);
		close(fd);
	}
	return true;
}

static bool has_live_admin(struct keys *keys, struct arena *mem, bool *found, struct err *err)
{
	int64_t now = clock_wall_us(keys->clock);
	struct slice after = { 0 };
	const struct api_key **rows;
	size_t n;

	*found = false;
	for (bool more = true; more && !*found;) {
		if (!keys_list(keys, (struct slice){ 0 }, after, 1000, mem, &rows, &n, &more, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			*found |= (rows[i]->scopes & SCOPE_ADMIN) && rows[i]->revoked_at == 0 &&
				  (rows[i]->expires_at == 0 || rows[i]->expires_at > now);
			after = rows[i]->key_id;
		}
	}
	return true;
}

/* Of servers that start together, the one that changes the setting keeps its key. */
static bool make_admin_file(struct keys *keys, const char *dir, const char *path, bool only_first,
			    struct err *err)
{
	const struct key_wish wish = {
		.owner = SLICE_LIT(KEYS_ADMIN),
		.name = SLICE_LIT("admin.key"),
		.scope = SCOPE_ADMIN,
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct setting mark = { .name = SLICE_LIT("admin.first_key") };
	const struct setting *before = NULL;
	bool exists = false, won = true;
	struct api_key_text text;
	const struct api_key *row;

	if (only_first && (!store_setting(keys->store, mark.name, mem, &before, err) ||
			   !has_live_admin(keys, mem, &exists, err)))
		return false;
	if (exists)
		return true;
	if (!keys_create(keys, &wish, mem, &text, &row, err))
		return false;
	mark.value = text.id;
	if (only_first && !store_swap_row(keys->store, TABLE_SETTINGS, before, &mark, &won, err))
		won = true; /* rather two admin keys than one that nobody has */
	if (!won)
		return keys_revoke(keys, wish.owner, text.id, mem, &exists, err);
	return store_sync(keys->store, store_mark(keys->store), err) &&
	       write_admin_file(dir, path, text.text, err);
}

static bool ensure_admin(struct keys *keys, const char *dir, bool only_first, struct err *err)
{
	char path[4096];
	bool good;

	if (snprintf(path, sizeof(path), "%s/admin.key", dir) >= (int)sizeof(path))
		return err_set(err, ERR_INVALID, "the path of the data directory is too long");
	if (!admin_file_good(keys, path, &good, err))
		return false;
	if (good)
		return chmod(path, 0600) == 0 ||
		       err_set(err, ERR_INTERNAL, "%s: %s", path, strerror(errno));
	return make_admin_file(keys, dir, path, only_first, err);
}

bool keys_ensure_admin(struct keys *keys, const char *dir, struct err *err)
{
	return ensure_admin(keys, dir, false, err);
}

bool keys_ensure_first_admin(struct keys *keys, const char *dir, struct err *err)
{
	return ensure_admin(keys, dir, true, err);
}
