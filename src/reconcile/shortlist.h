/*
 * shortlist.h -- reconcile_step() without a walk over all peers.  Pure.
 *
 * It plans with the peers that have a copy, then with the best scores added, and only then with all.  A
 * plan counts only if no peer that was left out could have changed it.
 */
#pragma once

#include "reconcile/reconcile.h"

/* The number of different zones; peers without one share a zone. */
size_t shortlist_count_zones(const struct place_peer *peers, size_t n, struct arena *mem);

/* The plan of reconcile_step(), without its `refusals`.  `n_zones` is from the function above. */
struct reconcile_plan shortlist_step(const struct reconcile_view *view, size_t n_zones,
				     const struct reconcile_policy *policy, struct arena *mem);
