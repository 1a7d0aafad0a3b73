/*
 * sharers.h -- finds the nodes that use the same block store as a node, such as one S3 bucket (rule R23).
 *
 * A collection on one of them would delete the blocks of the others.  The node gets a new block, and the others are asked
 * for it offline.  A second block must confirm each hit.  role/worker/sharing.h does the same before each collection.
 * A bloom filter hides such a block, so a node that has one is tested with twin_blocks.h.
 */
#pragma once

#include "nodes/batch.h"
#include "service/node_checks.h"

/* Whether a node has joined that no check has compared with the others yet. */
bool sharers_are_unchecked(const struct documents *docs, bool *out, struct err *err) MUST_CHECK;

/* Sets *refusal to a sentence if the stored findings forbid a garbage collection on the node, and else to NULL.  Every
 * order of a collection asks this first. */
bool sharers_refuse_collection(const struct documents *docs, uint32_t peer, struct arena *mem,
			       const char **refusal, struct err *err) MUST_CHECK;

/* Asks up to SHARERS_ASKED_MAX of the other nodes that are `up`.  `findings` has the sharers that are known, and gets the
 * result.  A known sharer stays until it has answered that it lacks a block.  False only if the server stops. */
bool sharers_find(const struct batch_options *batch, const struct peer_row *const *up, size_t n_up,
		  struct node_findings *findings, struct arena *mem, struct err *err) MUST_CHECK;
