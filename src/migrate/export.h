/*
 * export.h -- writes the pins of a store in ipfs-cluster's state format, page by page.
 *
 * An ipfs-cluster peer unpins whatever its state does not allocate to it.  Each pin is therefore
 * allocated to the cluster peers of the nodes that hold it now.
 */
#pragma once

#include "migrate/peer_map.h"

struct export_options {
	struct slice owner;    /* empty: all owners, and each line names its owner */
	struct slice peer_map; /* text; adds to the stored map */
	/* If not empty, each line is "ID CID" of a live request that was migrated from this source. */
	struct slice source;
};

struct export_page {
	struct slice text;   /* whole lines */
	struct slice cursor; /* of the next page; empty after the last one */
	uint64_t pins;
	uint64_t lossy;    /* pins with data that the format cannot hold */
	uint64_t unmapped; /* pins that are not allocated to the cluster peers of all their nodes */
	uint64_t kept;     /* replaced pins whose content is kept, and is not exported */
};

/* The page at `cursor`, which is empty at first.  The result lives in `mem`. */
bool export_page(struct store *store, const struct export_options *options, struct slice cursor,
		 struct arena *mem, struct export_page *out, struct err *err) MUST_CHECK;
