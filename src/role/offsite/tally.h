/* tally.h -- the sums over the records of the off-site copy.  Pure. */
#pragma once

#include "base/map.h"
#include "records/offsite_record.h"

struct owner_tally {
	int64_t ended_bytes; /* of content that it had, and that no pin has any more */
	int64_t pins_over_quota;
};

struct offsite_tally { /* zeroed at first; map_free() releases the owners */
	struct offsite_totals totals;
	struct map owners; /* of struct owner_tally, unless that is zero */
};

/* Adds a record, or with a `sign` of -1 takes it away. */
void tally_add(struct offsite_tally *tally, const struct offsite_record *record, int sign);
