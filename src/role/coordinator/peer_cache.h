/*
 * peer_cache.h -- the rows of all peers, shared by the calls of many workers.
 *
 * Every heartbeat needs them, so without a cache the rows read per second would grow with the square
 * of the fleet.  A snapshot lasts one millisecond per peer; below PEER_CACHE_FROM peers each call reads
 * the store.  Thread-safe.
 */
#pragma once

#include <stdatomic.h>

#include "service/peers.h"

#define PEER_CACHE_FROM 32

struct peer_snapshot {
	struct peer_row *rows; /* by number */
	size_t n;
	atomic_uint refs; /* private, as is the arena */
	struct arena *mem;
};

struct peer_cache;

/* `watch` sees every read. */
struct peer_cache *peer_cache_new(struct store *store, struct clock *clock,
				  struct peer_watch *watch);
void peer_cache_free(struct peer_cache *cache); /* NULL is fine */

/* A recent snapshot, which the caller releases. */
bool peer_cache_get(struct peer_cache *cache, struct peer_snapshot **out,
		    struct err *err) MUST_CHECK;
void peer_snapshot_release(struct peer_snapshot *snapshot); /* NULL is fine */
DEFINE_CLEANUP(struct peer_snapshot, peer_snapshot_release)

/* The row of a peer, or NULL. */
const struct peer_row *peer_snapshot_find(const struct peer_snapshot *snapshot, uint32_t peer_no);
