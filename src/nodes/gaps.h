/* gaps.h -- finds out which nodes cannot connect to each other. */
#pragma once

#include "nodes/batch.h"
#include "service/node_checks.h"

#define GAPS_NEIGHBOURS 8

/* Sets `out` to the GAPS_NEIGHBOURS nodes, or fewer, that stand nearest to `rows[at]` in the ring of
 * `n`, and returns their number.  A node is the neighbour of each of its neighbours.  Pure. */
size_t gaps_neighbours(const struct peer_row *const *rows, size_t n, size_t at,
		       const struct peer_row *out[GAPS_NEIGHBOURS]);

/* Whether the node has addresses, and none but loopback ones.  Pure. */
bool gaps_only_loopback(const struct peer_row *row);

struct gaps {
	struct node_gap *at;
	size_t n;
	size_t n_unknown; /* pairs of which one node could not be asked */
};

/* Has `node` dial each of the others, and those that it fails to reach dial back, because a connection
 * serves both directions.  It blocks for up to half a minute, and fails only as batch_run() does. */
bool gaps_find(const struct batch_options *options, const struct peer_row *node,
	       const struct peer_row *const *others, size_t n, struct arena *mem, struct gaps *out,
	       struct err *err) MUST_CHECK;
