/*
 * ipns_key.h -- an Ed25519 key of an IPNS name, its file, and the records that it signs.  Pure.
 *
 * Source: https://specs.ipfs.tech/ipns/ipns-record/.
 */
#pragma once

#include "base/arena.h"
#include "base/clock.h"
#include "model/cid.h"
#include "model/ipns.h"

#define IPNS_KEY_LEN     32
#define IPNS_LIFETIME_US (30 * US_PER_DAY)
#define IPNS_TTL_US      US_PER_MIN

struct ipns_key {
	uint8_t seed[IPNS_KEY_LEN];
};

/* The name that the key signs for. */
struct ipns_name ipns_key_name(const struct ipns_key *key);

/* The bytes that `ipfs key export` writes by default, in `mem`. */
struct slice ipns_key_export(const struct ipns_key *key, struct arena *mem);

/* A record that lasts IPNS_LIFETIME_US from `now_us`, in `mem`. */
struct signed_record ipns_key_sign(const struct ipns_key *key, const struct cid *target,
				   int64_t sequence, int64_t now_us, struct arena *mem);
