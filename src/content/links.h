/*
 * links.h -- remembers the links of the blocks that the gateway has served, so that a client which
 * verifies content can ask for their children.
 *
 * The cache proves only how a block is reached.  The caller decides on every request whether that
 * route may still be served.  When the cache is full, the owner with the largest share loses its least
 * recently used block (rule R15).  Thread-safe.
 */
#pragma once

#include "base/arena.h"
#include "model/cid.h"

#define LINKS_BYTES    ((size_t)32 << 20) /* about 800,000 links */
#define LINK_ROUTE_MAX 32

struct link_route { /* from the root of a pin down to a block */
	struct cid *at;
	size_t n;
};

/* A copy of `route` in `mem`, with `next` at its end.  A full route keeps its root, and loses the CID
 * after it. */
struct link_route link_route_extend(struct link_route route, const struct cid *next,
				    struct arena *mem);

struct links;

/* `secret` keeps tenants from choosing CIDs that collide. */
struct links *links_new(size_t max_bytes, uint64_t secret);
void links_free(struct links *links); /* NULL is fine */

/* Remembers the links of `block`, which is the last of `route`, and counts them for `owner`. */
void links_add(struct links *links, struct slice owner, struct link_route route,
	       struct slice block);

enum link_kind {
	LINK_ROUTED,
	LINK_DETACHED, /* its route has ended, and is now only the block itself; another pin may contain that block */
};

/* The newest route to a block that links to `child`, after `skip` newer ones, in `mem`.  Either CID
 * version matches. */
bool links_find(struct links *links, enum link_kind kind, const struct cid *child, size_t skip,
		struct arena *mem, struct link_route *out);

/* Makes the links of the last block of `route` LINK_DETACHED. */
void links_detach(struct links *links, struct link_route route);
