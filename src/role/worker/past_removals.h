/*
 * past_removals.h -- the removals that a worker has just finished.
 *
 * The bus may deliver an order again after a newer one was carried out.  A task recognises that by its
 * generation, but only while it exists.  This table does so for a short time afterwards, so that removed
 * content is not fetched again.  It may forget an entry early; a planner then orders the removal again.
 */
#pragma once

#include "model/cid.h"

#define PAST_REMOVALS 1024

struct past_removal {
	struct cid cid;
	uint32_t peer_no;
	uint64_t gen;
	int64_t at_us; /* mono */
};

struct past_removals { /* zero is empty */
	struct past_removal slots[PAST_REMOVALS];
};

/* Records a removal in the place of whatever has the same slot. */
void past_removals_note(struct past_removals *table, const struct past_removal *removal);

/* Whether a removal that is newer than `gen` was finished a short time before `now_us`. */
bool past_removals_supersede(const struct past_removals *table, uint32_t peer_no, struct slice cid,
			     uint64_t gen, int64_t now_us);
