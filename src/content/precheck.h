/*
 * precheck.h -- verifies the blocks of a reply that only Kubo can make, such as a listing (rule R18).
 *
 * Pinfold cannot check what Kubo has decoded, so it first reads the same blocks from the same node.
 */
#pragma once

#include "content/holders.h"

/* What a reply is made of, beside the blocks along its path. */
enum precheck_scope {
	PRECHECK_BLOCK,
	PRECHECK_START,     /* of a file, in which Kubo looks for its type */
	PRECHECK_SHARDS,    /* of a directory */
	PRECHECK_ENTRIES,   /* those, and the first block of each entry */
	PRECHECK_SMALL_DAG, /* all of it; a larger one could be too deep for Kubo's memory */
};

/* True if the current holder may make the reply.  The error has a text for any client.  It is ERR_CORRUPT for a bad block,
 * and ERR_TOO_MUCH for content that no holder could verify. */
bool precheck_holder(const struct failover *holder, const struct cid *root, struct slice path,
		     enum precheck_scope scope, struct err *err) MUST_CHECK;
