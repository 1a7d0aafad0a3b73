/*
 * peer_map.h -- which Kubo node belongs to which ipfs-cluster peer.
 *
 * The `allocations` of an ipfs-cluster pin name cluster peers, which have other ids than their Kubo
 * nodes.  A migration stores the map in the setting "migration.peers" for later exports.
 */
#pragma once

#include "model/cluster_pin.h"

struct store;

#define PEER_MAP_BYTES_MAX ((size_t)64 << 20) /* of the text */

struct peer_pair {
	struct slice cluster, kubo; /* binary peer ids */
};

struct peer_map { /* zeroed, it is empty */
	struct peer_pair *at;
	size_t n, cap;
	size_t offline; /* peers that were listed without a Kubo node */
};

/*
 * Adds the pairs in `text`, which replace earlier ones of the same cluster peer.  The text is either
 * the output of ipfs-cluster's GET /peers or `ipfs-cluster-ctl --enc=json peers ls`, or lines of
 * "CLUSTER_ID KUBO_ID" with optional comments and a header.  Errors name the line.
 */
bool peer_map_parse(struct slice text, struct arena *mem, struct peer_map *map,
		    struct err *err) MUST_CHECK;

/* As lines of "CLUSTER_ID KUBO_ID". */
struct slice peer_map_text(const struct peer_map *map, struct arena *mem);

/* The Kubo nodes that hold `pin`, or none if the map does not cover all of its allocations. */
struct slice_list peer_map_holders(const struct peer_map *map, const struct cluster_pin *pin,
				   struct arena *mem);

/* The cluster peer that was last paired with a Kubo node; empty if there is none. */
struct slice peer_map_cluster(const struct peer_map *map, struct slice kubo);

/* Adds the stored pairs to `map`. */
bool peer_map_load(struct store *store, struct arena *mem, struct peer_map *map,
		   struct err *err) MUST_CHECK;

/* Adds the pairs of `map` to the stored ones.  Durable when it returns. */
bool peer_map_save(struct store *store, const struct peer_map *map, struct err *err) MUST_CHECK;

/* Conversions of a peer id.  The result is empty if the id is malformed. */
struct slice peer_text_of(struct slice binary, struct arena *mem);
struct slice peer_binary_of(struct slice text, struct arena *mem);
