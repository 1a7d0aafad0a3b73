/* check_usage.c -- the usage events add up to what each owner's pins hold. */
#include "service/billing/usage.h"
#include "sim.h"

static int64_t later_wall(struct clock *clock UNUSED)
{
	return 100000 * US_PER_DAY; /* after every event, whatever a clock showed */
}

bool sim_check_usage(struct sim *sim, struct store *store, struct arena *mem, struct err *err)
{
	const struct documents docs = { store, &(struct clock){ .wall_us = later_wall } };
	const int64_t day = usage_today(&docs);

	for (unsigned owner = 0; owner < SIM_OWNERS; owner++) {
		struct day_usage *metered;
		__int128 held[2];

		if (!usage_days(&docs, SIM_OWNER_NAME(owner), day, day, mem, &metered, err) ||
		    !usage_of_pins(&docs, SIM_OWNER_NAME(owner), held, err))
			return false;
		if (metered->bytes[0] != held[0] || metered->bytes[1] != held[1])
			sim_violated(sim,
				     "owner %u is metered with %lld bytes and %lld with replicas, "
				     "but holds "
				     "%lld and %lld",
				     owner, (long long)metered->bytes[0],
				     (long long)metered->bytes[1], (long long)held[0],
				     (long long)held[1]);
	}
	return true;
}
