#include "service/instance.h"

#include <inttypes.h>
#include <stdio.h>

#include "model/version.h"

#define LEASE_PREFIX "instance/"

static bool lease(struct store *store, const struct instance *instance, int64_t for_us, bool *held,
		  uint64_t *epoch, struct err *err)
{
	char name[24];

	snprintf(name, sizeof(name), LEASE_PREFIX "%u", instance->no);
	return store_lease(store, slice_str(name), slice_str(instance->holder), for_us, NULL, held,
			   epoch, err);
}

bool instance_take(struct store *store, struct rand *rand, struct instance *out, struct err *err)
{
	bool held;

	snprintf(out->holder, sizeof(out->holder), "%016" PRIx64 "%016" PRIx64, rand_u64(rand),
		 rand_u64(rand));
	for (out->no = 0; out->no <= INSTANCE_MAX; out->no++) {
		if (!lease(store, out, INSTANCE_LEASE_US, &held, &out->epoch, err))
			return false;
		if (held)
			return true;
	}
	return err_set(err, ERR_EXHAUSTED,
		       "too many Pinfold processes use this store: the limit is %d, counting those "
		       "killed within the last hour",
		       INSTANCE_MAX + 1);
}

bool instance_renew(struct store *store, const struct instance *instance, bool *held,
		    struct err *err)
{
	uint64_t epoch;

	if (!lease(store, instance, INSTANCE_LEASE_US, held, &epoch, err))
		return false;
	*held = *held && epoch == instance->epoch;
	return true;
}

bool instance_give_back(struct store *store, const struct instance *instance, struct err *err)
{
	uint64_t epoch;
	bool held;

	return lease(store, instance, 0, &held, &epoch, err);
}
