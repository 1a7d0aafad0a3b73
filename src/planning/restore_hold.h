/*
 * restore_hold.h -- which copies stay pinned because the store was restored (rule R13).  Pure.
 *
 * In restore mode every copy stays, even after a new removal: a request that the store has lost may
 * want the same CID.
 */
#pragma once

#include "reconcile/reconcile.h"
#include "service/holds.h"

/* Takes the removals that must wait out of `plan`, which was made for `copies`.  Returns the number
 * of peers that keep a copy for that reason, and their numbers in *peers, which has room for
 * `n_copies`. */
size_t restore_hold_back(const struct holds *holds, const struct copy *copies, size_t n_copies,
			 struct reconcile_plan *plan, struct arena *mem, uint32_t **peers);
