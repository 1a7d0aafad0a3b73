/*
 * weights.h -- each peer's share of new copies.  Pure.
 *
 * A peer's weight is its capacity.  For a new copy it is lowered by up to two steps if the peer is fuller than the
 * others, and by up to two if more copies wait for it.  Both are measured against the lower quartile of the peers that
 * take copies, so a cluster that is evenly full or evenly busy demotes nobody.  The steps are coarse, so servers with
 * slightly different figures usually agree.  They are bounded, so no peer attracts every copy.
 */
#pragma once

#include "base/clock.h"
#include "reconcile/placement.h"

#define FILL_STEP      0.04           /* of the capacity */
#define BACKLOG_AGE_US (5 * US_PER_S) /* a copy that was assigned since is no backlog yet */

/* Sets the `weight` of all peers from their other members. */
void weights_set(struct place_peer *peers, size_t n, struct arena *mem);
