/* known_peer.h -- what the reconciler remembers of a peer, and which changes require work.  Pure. */
#pragma once

#include "reconcile/placement.h"

struct known_peer {
	uint32_t peer_no;
	enum peer_health health;
	enum place_wish wish;
	bool unsure; /* it was dead before this process first read it */
	bool full, allow_fewer;
	bool avoided;         /* place_is_avoided() */
	int64_t walk_open_at; /* mono; 0: no second walk over its open copies is due */
	uint32_t place;       /* a hash of its zone and tags */
};

/* The current state of `peer`.  `before` is NULL for a new one. */
struct known_peer known_peer_of(const struct known_peer *before, const struct place_peer *peer,
				bool unsure, uint64_t keep_free_bytes);

/* Whether the change can move the copies that the peer holds. */
bool known_peer_moves_copies(const struct known_peer *before, const struct known_peer *now);

/* Whether the peer may now take copies that no CID is waiting to give it.  Only a sweep finds those. */
bool known_peer_is_back(const struct known_peer *before, const struct known_peer *now);

/* Whether to move the copies that have not begun off a peer that does not answer.  A second walk, `refresh_us`
 * later, finds those that planners assigned before they knew.  Sets now->walk_open_at.  `before` may be NULL. */
bool known_peer_needs_open_walk(const struct known_peer *before, struct known_peer *now,
				int64_t now_us, int64_t refresh_us);
