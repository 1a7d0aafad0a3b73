#include "service/instance.h"

#include <inttypes.h>
#include <stdio.h>

#include "model/version.h"

#define LEASE_PREFIX "instance/"
#define HOLDER_MARK  "r5-" /* earlier releases have "r4-", "r3-" or only hex digits */
#define LEASES_PAGE  1000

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

	snprintf(out->holder, sizeof(out->holder), HOLDER_MARK "%013" PRIx64 "%016" PRIx64,
		 rand_u64(rand) >> 12, rand_u64(rand));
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

bool instance_earlier_release_runs(struct store *store, int64_t now_us, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void **rows, *after = NULL;
	size_t n;

	*out = false;
	do {
		if (!store_rows(store, TABLE_LEASES, after, LEASES_PAGE, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			const struct lease *row = after = rows[i];

			*out |= slice_starts_with(row->name, LEASE_PREFIX) && row->until > now_us &&
				!slice_starts_with(row->holder, HOLDER_MARK);
		}
	} while (n == LEASES_PAGE && !*out);
	return true;
}
