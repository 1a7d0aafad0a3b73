/*
 * shards.h -- migrates the sharded pins of ipfs-cluster.
 *
 * A sharded pin consists of a root (meta-pin), which Kubo does not pin, a cluster DAG and shards.
 * The root becomes one ordinary recursive pin, so its owner sees one status and one size, and
 * removes it with one call.  The other parts protect the blocks until the root is pinned.  They
 * belong to a separate owner and are removed when the migration is finished.
 */
#pragma once

#include "interop/import_pin.h"
#include "service/pins/pins.h"

#define SHARDS_OWNER "pinfold-shards"

/* Makes a root recursive and gives a part to SHARDS_OWNER.  Other pins are not changed. */
void shards_convert(struct import_pin *pin);

/* Records whether parts were imported whose roots may not have been imported yet. */
bool shards_set_incomplete(struct store *store, bool incomplete, struct err *err) MUST_CHECK;

struct sharded_pin {
	struct slice root, dag; /* binary CIDs */
};

struct sharded_pins { /* sorted by root */
	struct sharded_pin *at;
	size_t n, cap;
};

/* The sharded pins whose parts are not retired yet.  The result lives in `mem`. */
bool shards_list(struct store *store, struct arena *mem, struct sharded_pins *out,
		 struct err *err) MUST_CHECK;

/* NULL if `root` is not the root of one of them. */
const struct sharded_pin *shards_find(const struct sharded_pins *pins, struct slice root);

struct shards_retired {
	uint64_t removed;       /* parts */
	uint64_t roots_waiting; /* not pinned yet, so no part was removed */
	bool incomplete;        /* the import was interrupted, so no part was removed */
};

/* Removes all parts if every root is pinned or was removed.  A shard does not name its root, so
 * the parts cannot be removed root by root. */
bool shards_retire(struct store *store, struct pins *pins, struct shards_retired *out,
		   struct err *err) MUST_CHECK;
