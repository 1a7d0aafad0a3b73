#include "service/audit/personal.h"

#define CACHE_US (30 * US_PER_S)
#define ATTEMPTS 3

static struct doc_name key_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_AUDIT_KEY, owner.len > 0 ? owner : SLICE_LIT("no owner"),
				  SLICE_LIT("personal") };
}

static bool decode_key(const json_t *body, struct arena *mem, const void **out, struct err *err)
{
	struct digest *key = body ? arena_new_of(mem, struct digest) : NULL;

	*out = key;
	return !body ||
	       hex_parse(json_slice(json_object_get(body, "key")), key->bytes, DIGEST_LEN) ||
	       err_set(err, ERR_CORRUPT,
		       "a stored key for encrypting the audit log's personal fields is malformed");
}

bool personal_key_find(const struct personal_keys *keys, struct slice owner, struct digest *out,
		       bool *found, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(keys->cache, &keys->docs, key_name(owner), CACHE_US, decode_key, &entry,
			    err))
		return false;
	*found = entry->value != NULL;
	if (*found)
		*out = *(const struct digest *)entry->value;
	return true;
}

static bool create_key(const struct personal_keys *keys, struct slice owner, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	bool ok, created;

	body = json_pack("{ss}", "key", hex_random(keys->rand, DIGEST_LEN, mem));
	ok = documents_create(&keys->docs, key_name(owner), body, 0, &created, err);
	cache_forget_document(keys->cache, key_name(owner));
	return ok;
}

bool personal_key_ensure(const struct personal_keys *keys, struct slice owner, struct digest *out,
			 struct err *err)
{
	for (int i = 0; i < ATTEMPTS; i++) {
		bool found;

		if (!personal_key_find(keys, owner, out, &found, err))
			return false;
		if (found)
			return true;
		/* Concurrent creators can time each other out although one of them succeeds. */
		if (!create_key(keys, owner, err) && err->code != ERR_TIMEOUT)
			return false;
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "cannot create the key for encrypting the audit log's personal fields");
}

bool personal_key_destroy(const struct personal_keys *keys, struct slice owner, bool *found,
			  struct err *err)
{
	bool ok = documents_delete(&keys->docs, key_name(owner), found, err);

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
