/*
 * fetch_room.h -- whether a node has room for a fetch (rule R20).  Pure.
 *
 * Kubo does not enforce its StorageMax.  A fetch may start below it, and a large one is stopped above it.  Small
 * fetches may finish, and content that the node has held may return, up to 110 %.
 */
#pragma once

#include "base/map.h"
#include "model/copy.h"

struct node_room {
	uint64_t capacity; /* StorageMax; 0: not known */
	uint64_t used;
	uint64_t reserved; /* the charges of room_ledger.h */
	uint64_t full_at;  /* the used bytes at which its disk was recently full; 0: it was not */
};

struct room_fetch {
	struct copy_partial before; /* what earlier attempts have found */
	uint64_t walked;            /* bytes that this attempt has fetched or found */
	bool was_held;              /* the node has had the whole DAG */
};

/* The bytes that the fetch is known to lack. */
uint64_t room_lacked(const struct room_fetch *fetch);

/* What is neither used nor reserved; UINT64_MAX without a capacity. */
uint64_t room_left(struct node_room room);

/* Whether a fetch may start to ask the network for blocks. */
bool room_admits(struct node_room room, const struct room_fetch *fetch);

/* Whether the node exceeds even the margin that a repair may use. */
bool room_is_overdrawn(struct node_room room);

/* Whether a fetch that has just advanced must stop. */
bool room_stops(struct node_room room, const struct room_fetch *fetch);

/* `overruns` has what fetches that their quota has stopped have left on one node, by owner.  Adds one such fetch. */
void overruns_add(struct map *overruns, struct slice owner, uint64_t bytes);

/* True if several of them take over a tenth of the node, so that the owner may begin no further first fetch there. */
bool overruns_exclude(const struct map *overruns, struct slice owner, uint64_t capacity);

/* Whether one more fetch may start beside `n_unreported` others, whose sizes are not known yet. */
bool room_takes_another(struct node_room room, unsigned n_unreported);

/* How many bytes a delivery that has come so far may import before it asks again; at least `next_bytes`, and never 0.
 * The grants of 32 deliveries together fit into what is left, but for a block each. */
uint64_t room_grant(struct node_room room, uint64_t dag_bytes, uint64_t next_bytes);
