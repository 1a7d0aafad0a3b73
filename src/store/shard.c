#include "store/shard.h"

#include <stdio.h>

/* A CIDv0 is its multihash.  In a CIDv1 the multihash follows the version and the codec varint. */
static struct slice multihash_of(struct slice cid)
{
	size_t at = 1;

	if (cid.len == 0 || cid.ptr[0] != 1)
		return cid;
	while (at < cid.len && cid.ptr[at] & 0x80)
		at++;
	return at < cid.len ? SLICE_OF(cid.ptr + at + 1, cid.len - at - 1) : cid;
}

uint32_t cid_bucket(const uint8_t key[SIPHASH_KEY_LEN], struct slice cid)
{
	return (uint32_t)(siphash24(key, multihash_of(cid)) >> (64 - BUCKET_BITS));
}

uint64_t lane_shards(struct shard_lane lane)
{
	uint64_t shards = 0;

	for (unsigned shard = 0; shard < SHARDS; shard++)
		if (lane_of_shard(shard, lane.count) == lane.index)
			shards |= UINT64_C(1) << shard;
	return shards;
}

void lane_name(struct shard_lane lane, char out[LANE_NAME_MAX])
{
	*out = '\0';
	if (lane.count > 1)
		(void)snprintf(out, LANE_NAME_MAX, "lane %u", lane.index);
}

/* A lane mostly waits for the database.  Eight take more CIDs in a round trip than the API can accept. */
unsigned lanes_for(unsigned processors)
{
	unsigned lanes = 8;

	while (lanes < SHARDS && lanes < 2 * processors)
		lanes *= 2;
	return lanes;
}
