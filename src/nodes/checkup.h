/*
 * checkup.h -- checks how one node is set up, and stores the results (service/node_checks.h).
 *
 * It works through nodes.h, so any server can check any node.  Checks that run at once store the same
 * results.  No check changes a node's configuration.
 */
#pragma once

#include "kubo/import_profile.h"
#include "nodes/batch.h"
#include "service/node_checks.h"

struct checkup_policy {
	enum import_profile profile; /* upload.profile */
	uint64_t keep_free_bytes;    /* planner.keep_free */
	bool has_gateway;            /* gateway.listen is set */
	bool relays;                 /* peer.relay */
};

struct checkup {
	struct nodes *nodes;
	struct documents docs;
	struct checkup_policy policy;
	const atomic_bool *stopping; /* may be NULL */
};

enum checkup_scope {
	CHECKUP_GATEWAY, /* only whether it answers; nothing is stored */
	CHECKUP_CONNECTIONS,
	CHECKUP_REPEAT, /* as CHECKUP_ALL, but it writes no block if the block store has passed */
	CHECKUP_ALL
};

enum checkup_outcome {
	CHECKUP_UNREACHED, /* the node is down or is no member; nothing was stored */
	CHECKUP_UNSETTLED, /* a check has failed, or a call got no answer */
	CHECKUP_SETTLED,
};

/* Blocks for up to a minute. */
bool checkup_run(const struct checkup *checkup, uint32_t peer, enum checkup_scope scope,
		 enum checkup_outcome *outcome, struct err *err) MUST_CHECK;
