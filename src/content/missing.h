/* missing.h -- searches a DAG for the blocks that no holder has, or for one link, offline and within limits (rule R20). */
#pragma once

#include "content/download.h"

#define MISSING_NAMED_MAX  10
#define MISSING_BLOCKS_MAX 10000 /* that are looked up */
#define MISSING_SEARCH_US  (5 * US_PER_S)

struct missing_blocks {
	struct missing_block {
		struct cid cid;
		struct slice path;
	} at[MISSING_NAMED_MAX]; /* the nearest to the root first */
	size_t n;
	uint64_t found_blocks, found_bytes;
	bool is_complete; /* every block that can be reached was looked up */
};

/* Searches in place of a download, whose arena holds the paths.  It does not look below a denied block. */
bool missing_search(struct download *d, const struct cid *root, enum pin_mode mode,
		    struct missing_blocks *out, struct err *err) MUST_CHECK;

#define CONTAINS_BLOCKS_MAX 250000
#define CONTAINS_SEARCH_US  (20 * US_PER_S)

struct containment {
	bool is_found;    /* the root or a link has the multihash */
	bool is_complete; /* it was found, or all links of the blocks that have arrived were seen */
};

/* Searches the blocks that the holders have for a link to `wanted`, in place of a download.  It reads no leaf. */
bool missing_find_link(struct download *d, const struct cid *root, enum pin_mode mode,
		       const struct cid *wanted, struct containment *out,
		       struct err *err) MUST_CHECK;
