/* sweep_cost.h -- what the periodic checks cost, and the pauses that keep them within a budget.  Pure. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define SWEEP_CIDS 256 /* of one step */
/* The time to read and judge a settled CID, as bench/import measures it on ScyllaDB with 10^7 pins. */
#define SWEEP_CID_US 120

struct sweep_work {       /* of one step */
	size_t pages;     /* of CIDs, of idempotency keys or of an owner's pins */
	size_t checked;   /* settled CIDs whose derived rows were compared */
	size_t replanned; /* CIDs that needed a pass */
	size_t orphans;   /* derived rows whose CID was looked up */
};

struct sweep_pace {
	int64_t pause_us; /* between two steps, at least */
	uint64_t budget;  /* requests per second; 0: no limit */
};

/* An estimate for pins with one request and one copy each. */
uint64_t sweep_requests(const struct sweep_work *work);

/* The pause after a step. */
int64_t sweep_pause_us(const struct sweep_work *work, struct sweep_pace pace);

/* The derived rows that a step of `cids` CIDs looks up, if it checks one CID in `index_share`. */
static inline size_t sweep_orphans(size_t cids, unsigned index_share)
{
	return cids / (index_share > 1 ? 16 : 4) + 1;
}

/* The seconds that one server works and pauses in a sweep of so many settled CIDs. */
double sweep_seconds(double cids, unsigned index_share, struct sweep_pace pace);

/* The budget with which such a sweep takes at most `seconds`, if it has no other pause; 0 if the work alone
 * takes longer. */
uint64_t sweep_budget_for(double cids, unsigned index_share, double seconds);

#define INVENTORY_PINS 4000000 /* Kubo takes about 150 s to list so many */

/* The pause after an inventory of a node: `interval_us`, or in proportion for more than INVENTORY_PINS. */
int64_t inventory_pause_us(int64_t interval_us, uint64_t pins);
