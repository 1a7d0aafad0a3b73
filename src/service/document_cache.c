#include "service/document_cache.h"

#include "base/buf.h"

static struct slice document_key(struct doc_name name, struct buf *key)
{
	buf_add(key, &name.kind, sizeof(name.kind));
	buf_add_slice(key, name.scope);
	buf_add_byte(key, 0);
	buf_add_slice(key, name.key);
	return buf_slice(key);
}

bool cache_document(struct cache *cache, const struct documents *docs, struct doc_name name,
		    int64_t ttl_us, cache_decode_fn *decode, struct cached **out, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	CLEANUP(json_decref) json_t *body = NULL;
	CLEANUP(buf_free) struct buf key = { 0 };
	uint64_t epoch;

	entry = cache_get(cache, document_key(name, &key), &epoch);
	if (!entry) {
		entry = cached_new();
		if (!documents_get(docs, name, &body, err) ||
		    !decode(body, entry->mem, &entry->value, err))
			return false;
		cache_put(cache, buf_slice(&key), entry, ttl_us, epoch);
	}
	*out = TAKE(entry);
	return true;
}

void cache_forget_document(struct cache *cache, struct doc_name name)
{
	CLEANUP(buf_free) struct buf key = { 0 };

	cache_forget(cache, document_key(name, &key));
}
