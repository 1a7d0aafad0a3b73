/*
 * shard.h -- the bucket and the shard of a CID.  Pure.
 *
 * The bucket is the top 26 bits of a keyed SipHash of the multihash, and the shard is its top
 * 6 bits.  Servers divide work by shard, and a cluster spreads its queues by shard.
 */
#pragma once

#include "store/rows.h"
#include "store/siphash.h"

#define SHARD_BITS 6
#define SHARDS     (1U << SHARD_BITS)

/* A set of shards is a uint64_t in which bit `n` stands for shard `n`. */
#define SHARDS_ALL UINT64_MAX

/* The bucket of a binary CID in the store that has this cluster key. */
uint32_t cid_bucket(const uint8_t key[SIPHASH_KEY_LEN], struct slice cid);

/* The shard that a bucket belongs to. */
static inline unsigned bucket_shard(uint32_t bucket)
{
	return bucket >> (BUCKET_BITS - SHARD_BITS);
}

/* Tells a role which shards its process owns.  Called on the role's thread at every step. */
struct shard_source {
	uint64_t (*owned)(void *ctx); /* NULL: all shards */
	void *ctx;
	/* Those that no other process still takes for its own; NULL: all owned. */
	uint64_t (*settled)(void *ctx);
};

/* The set of shards that are owned now. */
static inline uint64_t shards_owned(const struct shard_source *source)
{
	return source->owned ? source->owned(source->ctx) : SHARDS_ALL;
}

/* The set of shards whose CIDs only this process plans. */
static inline uint64_t shards_settled(const struct shard_source *source)
{
	return source->settled ? source->settled(source->ctx) & shards_owned(source)
			       : shards_owned(source);
}

/* A role divides its shards among lanes, which work concurrently.  Shard `s` is in lane `s % count`, so
 * a server's contiguous shards spread over all of its lanes. */
struct shard_lane {
	unsigned index;
	unsigned count; /* 0: one */
};

/* The lane of a shard among `count`. */
static inline unsigned lane_of_shard(unsigned shard, unsigned count)
{
	return count > 1 ? shard % count : 0;
}

/* The set of shards in a lane. */
uint64_t lane_shards(struct shard_lane lane);

#define LANE_NAME_MAX 16

/* "lane 3", as the subject of a job; empty for the only lane. */
void lane_name(struct shard_lane lane, char out[LANE_NAME_MAX]);

/* How many lanes a role needs to keep a cluster busy: a power of two, at most SHARDS. */
unsigned lanes_for(unsigned processors);
