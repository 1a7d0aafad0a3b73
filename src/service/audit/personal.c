#include "service/audit/personal.h"

#include "base/single_flight.h"

#define CACHE_US (30 * US_PER_S)
#define ATTEMPTS 3

static struct doc_name key_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_AUDIT_KEY, owner.len > 0 ? owner : SLICE_LIT("no owner"),
				  SLICE_LIT("personal") };
}

static struct doc_name erasure_name(struct slice owner, struct slice key)
{
	return (struct doc_name){ DOCUMENT_AUDIT_ERASURE, key_name(owner).scope, key };
}

struct key_list { /* the current key, and then those that came from other stores */
	struct digest *at;
	size_t n;
};

static bool decode_keys(const json_t *body, struct arena *mem, const void **out, struct err *err)
{
	const json_t *earlier = json_object_get(body, "earlier");
	struct key_list *list = body ? arena_new_of(mem, struct key_list) : NULL;

	*out = list;
	if (!list)
		return true;
	list->n = 1 + json_array_size(earlier);
	list->at = arena_new_array(mem, struct digest, list->n);
	for (size_t i = 0; i < list->n; i++)
		if (!hex_parse(json_slice(i == 0 ? json_object_get(body, "key")
						 : json_array_get(earlier, i - 1)),
			       list->at[i].bytes, DIGEST_LEN))
			return err_set(err, ERR_CORRUPT,
				       "a stored key for encrypting the audit log's personal "
				       "fields is malformed");
	return true;
}

static bool read_keys(const struct personal_keys *keys, struct slice owner, struct cached **entry,
		      struct err *err)
{
	return cache_document(keys->cache, &keys->docs, key_name(owner), CACHE_US, decode_keys,
			      entry, err);
}

bool personal_key_find(const struct personal_keys *keys, struct slice owner, struct digest *out,
		       bool *found, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!read_keys(keys, owner, &entry, err))
		return false;
	*found = entry->value != NULL;
	if (*found)
		*out = ((const struct key_list *)entry->value)->at[0];
	return true;
}

struct wanted_key {
	const struct personal_keys *keys;
	struct slice owner;
};

/* It looks again, because another thread may have finished since the caller did. */
static bool create_key(void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	const struct wanted_key *w = ctx;
	struct digest key;
	bool ok, found, created;

	if (!personal_key_find(w->keys, w->owner, &key, &found, err))
		return false;
	if (found)
		return true;
	body = json_pack("{ss}", "key", hex_random(w->keys->rand, DIGEST_LEN, mem));
	ok = documents_create(&w->keys->docs, key_name(w->owner), body, 0, &created, err);
	cache_forget_document(w->keys->cache, key_name(w->owner));
	return ok;
}

bool personal_key_ensure(const struct personal_keys *keys, struct slice owner, struct digest *out,
			 struct err *err)
{
	struct wanted_key wanted = { .keys = keys, .owner = owner };

	for (int i = 0; i < ATTEMPTS; i++) {
		bool found;

		if (!personal_key_find(keys, owner, out, &found, err))
			return false;
		if (found)
			return true;
		/* Servers can time each other out although one of them succeeds. */
		if (!single_flight_run(keys->creations, owner, create_key, &wanted, err) &&
		    err->code != ERR_TIMEOUT)
			return false;
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "cannot create the key for encrypting the audit log's personal fields");
}

const char *personal_key_name(const struct digest *key, struct arena *mem)
{
	const struct digest hash = digest_of(digest_slice(key));

	return hex_text(SLICE_OF(hash.bytes, 4), mem);
}

static bool try_open(const struct personal_keys *keys, struct slice owner, struct slice sealed,
		     struct arena *mem, struct slice *plain, bool *opened, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct key_list *list;

	if (!read_keys(keys, owner, &entry, err))
		return false;
	list = entry->value;
	*opened = false;
	for (size_t i = 0; list && i < list->n && !*opened; i++)
		*opened = unseal(&list->at[i], sealed, mem, plain);
	return true;
}

static bool decode_presence(const json_t *body, struct arena *mem UNUSED, const void **out,
			    struct err *err UNUSED)
{
	*out = body ? "" : NULL;
	return true;
}

bool personal_open(const struct personal_keys *keys, struct slice owner, const json_t *record,
		   struct arena *mem, struct slice *plain, enum personal_state *out,
		   struct err *err)
{
	const struct slice sealed = json_slice(json_object_get(record, "personal"));
	const struct slice name = json_slice(json_object_get(record, "key"));
	bool opened;

	/* The second round reads what another server may have changed since it was cached. */
	for (int round = 0; round < 2; round++) {
		CLEANUP(cached_release) struct cached *erasure = NULL;

		if (!try_open(keys, owner, sealed, mem, plain, &opened, err))
			return false;
		*out = opened ? PERSONAL_READABLE : PERSONAL_ERASED;
		if (opened || name.len == 0)
			return true;
		if (!cache_document(keys->cache, &keys->docs, erasure_name(owner, name), CACHE_US,
				    decode_presence, &erasure, err))
			return false;
		if (erasure->value)
			return true;
		cache_forget_document(keys->cache, key_name(owner));
		cache_forget_document(keys->cache, erasure_name(owner, name));
	}
	*out = PERSONAL_UNREADABLE;
	return true;
}

bool personal_key_destroy(const struct personal_keys *keys, struct slice owner, bool *found,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *stored = NULL, *empty = json_object();
	const struct key_list *list;
	const void *decoded;
	bool ok;

	if (!documents_get(&keys->docs, key_name(owner), &stored, err))
		return false;
	list = decode_keys(stored, mem, &decoded, err) ? decoded
						       : NULL; /* a damaged key goes too */
	for (size_t i = 0; list && i < list->n; i++)
		if (!documents_put(&keys->docs,
				   erasure_name(owner,
						slice_str(personal_key_name(&list->at[i], mem))),
				   empty, 0, err))
			return false;
	ok = documents_delete(&keys->docs, key_name(owner), found, err);
	cache_forget_document(keys->cache, key_name(owner));
	return ok;
}

static void add_earlier(json_t *joined, json_t *key)
{
	json_t *earlier = json_object_get(joined, "earlier"), *known;
	size_t i;

	if (json_equal(key, json_object_get(joined, "key")))
		return;
	json_array_foreach(earlier, i, known)
	{
		if (json_equal(key, known))
			return;
	}
	if (!earlier)
		json_object_set_new(joined, "earlier", earlier = json_array());
	json_array_append(earlier, key);
}

void personal_keys_join(json_t *body, const json_t *stored)
{
	CLEANUP(json_decref) json_t *joined = json_deep_copy(stored);
	json_t *key;
	size_t i;

	add_earlier(joined, json_object_get(body, "key"));
	json_array_foreach(json_object_get(body, "earlier"), i, key)
	{
		add_earlier(joined, key);
	}
	json_object_clear(body);
	json_object_update(body, joined);
}
