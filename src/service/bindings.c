#include "service/bindings.h"

#include <pthread.h>
#include <stdio.h>

#include "base/alloc.h"

#define SLOTS 16384 /* by peer number */

struct binding_cache {
	struct documents docs;
	pthread_mutex_t lock;
	struct confirmed {
		uint32_t peer_no;
		int64_t until; /* mono */
		char credential[];
	} *slots[SLOTS];
};

struct number_text {
	char text[12];
};

static struct doc_name name_of(uint32_t peer_no, struct number_text *scope)
{
	snprintf(scope->text, sizeof(scope->text), "%u", peer_no);
	return (struct doc_name){ DOCUMENT_WORKER_BINDING, slice_str(scope->text),
				  SLICE_LIT("binding") };
}

bool binding_get(const struct documents *docs, uint32_t peer_no, struct arena *mem,
		 const char **credential, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	struct number_text scope;
	const char *bound;

	if (!documents_get(docs, name_of(peer_no, &scope), &body, err))
		return false;
	bound = json_string_value(json_object_get(body, "credential"));
	*credential = bound ? arena_printf(mem, "%s", bound) : NULL;
	return true;
}

static bool check_stored(const struct documents *docs, uint32_t peer_no, const char *credential,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *bound;

	if (!binding_get(docs, peer_no, mem, &bound, err))
		return false;
	if (!bound)
		return err_set(err, ERR_DENIED,
			       "node %u is no longer registered to this worker, for example after "
			       "`pinfold node unbind`; restart the worker to register it",
			       peer_no);
	return strcmp(bound, credential) == 0 ||
	       err_set(err, ERR_DENIED,
		       "node %u is bound to another worker's key or certificate; to move it here, "
		       "run `pinfold node unbind %u`",
		       peer_no, peer_no);
}

bool binding_claim(const struct documents *docs, uint32_t peer_no, const char *credential,
		   struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_pack("{ss}", "credential", credential);
	struct number_text scope;
	bool created;

	if (!documents_create(docs, name_of(peer_no, &scope), body, 0, &created, err))
		return false;
	return created ? store_sync(docs->store, store_mark(docs->store), err)
		       : check_stored(docs, peer_no, credential, err);
}

bool binding_remove(const struct documents *docs, uint32_t peer_no, bool *found, struct err *err)
{
	struct number_text scope;

	return documents_delete(docs, name_of(peer_no, &scope), found, err);
}

bool binding_any(const struct documents *docs, bool *any, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct peer_row *peers;
	size_t n;

	*any = false;
	if (!store_peers(docs->store, mem, &peers, &n, err))
		return false;
	for (size_t i = 0; i < n && !*any; i++) {
		CLEANUP(json_decref) json_t *body = NULL;
		struct number_text scope;

		if (!documents_get(docs, name_of(peers[i].peer_no, &scope), &body, err))
			return false;
		*any = body != NULL;
	}
	return true;
}

struct binding_cache *binding_cache_new(struct documents docs)
{
	struct binding_cache *cache = xcalloc(1, sizeof(*cache));

	cache->docs = docs;
	pthread_mutex_init(&cache->lock, NULL);
	return cache;
}

void binding_cache_free(struct binding_cache *cache)
{
	if (!cache)
		return;
	for (size_t i = 0; i < SLOTS; i++)
		xfree(cache->slots[i]);
	pthread_mutex_destroy(&cache->lock);
	xfree(cache);
}

bool binding_check(struct binding_cache *cache, uint32_t peer_no, const char *credential,
		   struct err *err)
{
	struct confirmed **slot = &cache->slots[peer_no % SLOTS], *fresh;
	int64_t now = clock_mono_us(cache->docs.clock);
	size_t size = strlen(credential) + 1;
	bool known;

	pthread_mutex_lock(&cache->lock);
	known = *slot && (*slot)->peer_no == peer_no && now < (*slot)->until &&
		strcmp((*slot)->credential, credential) == 0;
	pthread_mutex_unlock(&cache->lock);
	if (known)
		return true;
	if (!check_stored(&cache->docs, peer_no, credential, err))
		return false;
	fresh = xmalloc(sizeof(*fresh) + size);
	*fresh = (struct confirmed){ peer_no, now + BINDING_CACHE_US };
	memcpy(fresh->credential, credential, size);
	pthread_mutex_lock(&cache->lock);
	xfree(*slot);
	*slot = fresh;
	pthread_mutex_unlock(&cache->lock);
	return true;
}
