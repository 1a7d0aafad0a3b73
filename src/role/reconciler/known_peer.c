#include "role/reconciler/known_peer.h"

#include "reconcile/reserve.h"

/* In copies of the usual size.  The gap keeps each removal from a full peer from starting a sweep. */
#define FULL_BELOW 1
#define ROOM_FROM  16

static uint32_t hash(uint32_t h, struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		h = (h ^ text.ptr[i]) * 16777619U;
	return (h ^ ',') * 16777619U;
}

static uint32_t place_of(const struct place_peer *peer)
{
	uint32_t h = hash(2166136261U, peer->zone); /* FNV-1a */

	for (size_t i = 0; i < peer->tags.n; i++)
		h = hash(h, peer->tags.at[i]);
	return h;
}

struct known_peer known_peer_of(const struct known_peer *before, const struct place_peer *peer,
				bool unsure, uint64_t keep_free_bytes)
{
	const unsigned copies = before && before->full ? ROOM_FROM : FULL_BELOW;

	return (struct known_peer){ .peer_no = peer->peer_no,
				    .health = peer->health,
				    .wish = peer->wish,
				    .unsure = unsure,
				    .full = reserve_is_full(peer, keep_free_bytes, copies),
				    .allow_fewer = peer->allow_fewer,
				    .avoided = place_is_avoided(peer),
				    .place = place_of(peer) };
}

bool known_peer_moves_copies(const struct known_peer *before, const struct known_peer *now)
{
	return (before->health == HEALTH_DEAD) != (now->health == HEALTH_DEAD) ||
	       before->wish != now->wish || before->allow_fewer != now->allow_fewer;
}

bool known_peer_is_back(const struct known_peer *before, const struct known_peer *now)
{
	const bool was_gone = before->health == HEALTH_DEAD || before->unsure;

	if (was_gone && now->health == HEALTH_UP)
		return true;
	if (before->full && !now->full)
		return true;
	if (before->wish != PLACE_ACTIVE && now->wish == PLACE_ACTIVE)
		return true;
	return before->place != now->place;
}

bool known_peer_needs_open_walk(const struct known_peer *before, struct known_peer *now,
				int64_t now_us, int64_t refresh_us)
{
	if (!now->avoided || now->health == HEALTH_DEAD || now->wish != PLACE_ACTIVE)
		return false;
	if (!before || !before->avoided) {
		now->walk_open_at = now_us + refresh_us;
		return true;
	}
	if (before->walk_open_at == 0 || now_us < before->walk_open_at) {
		now->walk_open_at = before->walk_open_at;
		return false;
	}
	return true;
}
