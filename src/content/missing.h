/* missing.h -- names the first blocks of a DAG that no holder has, offline and within limits (rule R20). */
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
