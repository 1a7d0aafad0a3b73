/*
 * delivery.h -- brings one copy to its node through the server.
 *
 * The target is held like that of an upload, from before the first block until the root is pinned
 * under Pinfold's name.  Its worker then finds the pin and reports it, so rule R5 holds as ever.
 */
#pragma once

#include "nodes/batch.h"
#include "role/relay/plan.h"
#include "service/documents.h"

struct delivery {
	struct nodes *nodes;
	struct documents docs;
	const atomic_bool *stopping;
	uint32_t target;
	struct cid cid;
	const uint32_t *cut_off; /* peers that the target is known not to reach */
	size_t n_cut_off;
};

/* Drops the sources that are not up from `plan`.  True if the target can take blocks and a source is left. */
bool delivery_is_possible(struct nodes *nodes, uint32_t target, struct relay_plan *plan);

/* Does nothing if the copy no longer waits, or if its node can connect to a holder and so fetch it. */
bool delivery_run(const struct delivery *delivery, struct err *err) MUST_CHECK;
