/*
 * precheck.h -- verifies the blocks of a reply before Kubo makes it from a damaged copy (rules R18, R20).
 *
 * Pinfold cannot check what Kubo has decoded, so it first reads the same blocks from the same node.  That
 * also gives a bad file a status and a reason, where HashOnRead would only cut the reply.
 */
#pragma once

#include "content/holders.h"

#define PRECHECK_BYTES_MAX  ((uint64_t)256 << 20)
#define PRECHECK_BLOCKS_MAX 20000

/* What a reply is made of, beside the blocks along its path. */
enum precheck_scope {
	PRECHECK_DAG,
	PRECHECK_BLOCK,
	PRECHECK_PAGE,    /* a file; of a directory, its index.html or else its shards */
	PRECHECK_ENTRIES, /* the shards of a directory, and the first block of each entry */
};

struct precheck {
	enum precheck_scope scope;
	struct slice range; /* of a file, as in a Range header; empty: all of it */
};

/* True if the current holder may make the reply, which it always may unless it is HOLDER_DAMAGED.  The
 * error has a text for any client.  It is ERR_CORRUPT for a bad block, and for content above the limits on
 * a node without HashOnRead. */
bool precheck_holder(const struct failover *holder, const struct cid *root, struct slice path,
		     struct precheck what, struct err *err) MUST_CHECK;
