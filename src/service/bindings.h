/*
 * bindings.h -- which worker credential may act for which peer.
 *
 * The first credential that joins a peer owns it, until an operator unbinds the peer.  A credential
 * is "key:ID" or "cert:COMMON NAME".  The binding is the document ("worker", peer number, "binding").
 */
#pragma once

#include "service/documents.h"

/* Binds the peer unless it is bound.  ERR_DENIED if it belongs to another credential. */
bool binding_claim(const struct documents *docs, uint32_t peer_no, const char *credential,
		   struct err *err) MUST_CHECK;

/* The credential that the peer is bound to, in `mem`; NULL if it is unbound. */
bool binding_get(const struct documents *docs, uint32_t peer_no, struct arena *mem,
		 const char **credential, struct err *err) MUST_CHECK;

/* Removes the binding.  Servers notice that within BINDING_CACHE_US. */
bool binding_remove(const struct documents *docs, uint32_t peer_no, bool *found,
		    struct err *err) MUST_CHECK;

#define BINDING_CACHE_US (10 * US_PER_S)

/* Whether any peer is bound to a remote worker. */
bool binding_any(const struct documents *docs, bool *any, struct err *err) MUST_CHECK;

struct binding_cache;

struct binding_cache *binding_cache_new(struct documents docs);
void binding_cache_free(struct binding_cache *cache); /* NULL is fine */

/* ERR_DENIED unless the peer is bound to this credential.  Any thread. */
bool binding_check(struct binding_cache *cache, uint32_t peer_no, const char *credential,
		   struct err *err) MUST_CHECK;
