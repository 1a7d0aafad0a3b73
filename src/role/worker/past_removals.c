#include "role/worker/past_removals.h"

#include "base/clock.h"

/* After that an older order is obeyed, because the store may have been restored. */
#define REMEMBER_US (2 * US_PER_MIN)

static size_t slot_of(uint32_t peer_no, struct slice cid)
{
	return (slice_hash(cid) + peer_no) % PAST_REMOVALS;
}

void past_removals_note(struct past_removals *table, const struct past_removal *removal)
{
	table->slots[slot_of(removal->peer_no, cid_slice(&removal->cid))] = *removal;
}

bool past_removals_supersede(const struct past_removals *table, uint32_t peer_no, struct slice cid,
			     uint64_t gen, int64_t now_us)
{
	const struct past_removal *past = &table->slots[slot_of(peer_no, cid)];

	if (past->peer_no != peer_no || !slice_eq(cid_slice(&past->cid), cid))
		return false;
	return gen < past->gen && now_us - past->at_us < REMEMBER_US;
}
