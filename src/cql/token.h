/*
 * token.h -- where a partition lies: Murmur3Partitioner's token, and ScyllaDB's shard of it.
 *
 * A wrong token costs a hop and nothing else: the node that was asked passes the question on.
 * Pure.
 */
#pragma once

#include "base/attr.h"
#include "base/buf.h"

/* MurmurHash3_x64_128 with seed 0, its first half, as Cassandra computes it: the bytes behind the
 * last whole 16 are taken for signed numbers.  INT64_MIN is no token and becomes INT64_MAX. */
int64_t cql_token(struct slice partition_key);

/* Appends the bytes that are hashed of a partition key of `n` columns: of one its value, of several
 * each with its length.  False: a value is longer than a key can be (65,535 bytes). */
bool cql_partition_key(const struct slice *columns, unsigned n, struct buf *out) MUST_CHECK;

/* The shard that owns `token` on a node with `shards` of them (at least 1), for tables without
 * tablets.  `ignore_msb` (below 64) is what the node says in SCYLLA_SHARDING_IGNORE_MSB.  Source:
 * ScyllaDB's biased-token-round-robin. */
static inline uint32_t cql_shard(int64_t token, uint32_t shards, unsigned ignore_msb)
{
	uint64_t biased = ((uint64_t)token + (UINT64_C(1) << 63)) << ignore_msb;

	return (uint32_t)((__extension__(unsigned __int128) biased * shards) >> 64);
}

#define CQL_PLACE_BYTES 16

/* A partition key, a blob, whose token is `token` (any but INT64_MIN).  So who makes the keys
 * decides where partitions lie, and in what order a scan by token meets them.  MurmurHash3 of one
 * whole block can be undone step by step; of the keys that there are for a token it is always the
 * same one.  Bloom filters use the other half of the hash too, so that half looks random however
 * regular the tokens are. */
void cql_place(int64_t token, uint8_t key[CQL_PLACE_BYTES]);

/* The same with a choice among the 2^64 keys of the token.  cql_place() passes the token as
 * `second`; schema version 4 passed 0, which made both halves of the hash equal. */
void cql_place_with(int64_t token, uint64_t second, uint8_t key[CQL_PLACE_BYTES]);
