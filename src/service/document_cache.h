/* document_cache.h -- decoded documents in a cache of this process. */
#pragma once

#include "base/cache.h"
#include "service/documents.h"

/* Turns a document, or NULL if there is none, into a value in `mem`. */
typedef bool cache_decode_fn(const json_t *body, struct arena *mem, const void **out,
			     struct err *err);

/* The decoded document as it was at most `ttl_us` ago.  The caller releases *out. */
bool cache_document(struct cache *cache, const struct documents *docs, struct doc_name name,
		    int64_t ttl_us, cache_decode_fn *decode, struct cached **out,
		    struct err *err) MUST_CHECK;

/* Invalidates one document.  Call it after every attempt to write that document. */
void cache_forget_document(struct cache *cache, struct doc_name name);
