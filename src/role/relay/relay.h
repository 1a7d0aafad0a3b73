/*
 * relay.h -- the role that copies content between nodes that cannot connect (peer.relay).
 *
 * It walks the open copies of each node that has a gap (service/node_checks.h), node by node in turn,
 * and delivers those that only an unreachable node has.  Each server takes the CIDs of its own shards.
 * It stores nothing: after a crash the copy is still open, and is delivered again.
 */
#pragma once

#include <stdatomic.h>

#include "nodes/nodes.h"
#include "service/documents.h"
#include "store/shard.h"

#define RELAY_THREADS 4 /* one owner's copies get all but one */

struct relay_options {
	struct nodes *nodes;
	struct documents docs;
	struct shard_source shards;
	const atomic_bool *stopping;
};

struct copy_relay;

struct copy_relay *copy_relay_new(const struct relay_options *options);
void copy_relay_free(struct copy_relay *relay); /* NULL is fine */

/* Delivers one copy if there is one.  Up to RELAY_THREADS threads may call it at once. */
bool copy_relay_step(struct copy_relay *relay, int64_t *due_us, struct err *err) MUST_CHECK;
