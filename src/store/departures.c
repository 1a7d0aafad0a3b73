#include "store/departures.h"

#include <stdio.h>

#define BIT(no) (UINT64_C(1) << (no))

static bool is_renewed(const struct departure_watch *watch, const struct lease *lease)
{
	return watch->epoch != lease->epoch || watch->until != lease->until;
}

/* A process that restarts at the same address takes over the lease. */
static bool has_left(const struct departure_watch *watch, const struct lease *lease)
{
	return !lease || !slice_eq_str(roster_address_of(lease), watch->address);
}

static void forget(struct departures *d, unsigned no, uint64_t in_watches)
{
	for (unsigned other = 0; other < MEMBERS_MAX; other++)
		if (in_watches & BIT(other))
			d->watches[other].company &= ~BIT(no);
}

/* A live server renews three times in a period. */
static void note_if_lost(struct departures *d, unsigned no, int64_t lease_us,
			 struct server_loss *loss)
{
	const struct departure_watch *watch = &d->watches[no];
	const unsigned servers = (unsigned)__builtin_popcountll(watch->company);

	if (d->was_interrupted || d->read_at - watch->changed_at < lease_us * 2 / 3)
		return;
	if (servers > loss->servers) {
		loss->servers = servers;
		memcpy(loss->address, watch->address, sizeof(loss->address));
	}
	forget(d, no, SHARDS_ALL);
	d->present &= ~BIT(no);
}

static void note_change(struct departures *d, unsigned no, const struct lease *lease,
			int64_t now_us)
{
	struct departure_watch *watch = &d->watches[no];

	/* It was alive at the first read, so it may be the successor of one that was not. */
	if (d->unchanged & BIT(no) && watch->holder == slice_hash(lease->holder))
		forget(d, no, d->unchanged);
	d->unchanged &= ~BIT(no);
	*watch = (struct departure_watch){ .holder = slice_hash(lease->holder),
					   .epoch = lease->epoch,
					   .until = lease->until,
					   .changed_at = now_us,
					   .company = d->present | BIT(no) };
	snprintf(watch->address, sizeof(watch->address), "%.*s",
		 SLICE_FMT(roster_address_of(lease)));
}

void departures_observe(struct departures *d, const struct lease *const leases[MEMBERS_MAX],
			int64_t now_us, int64_t lease_us, struct server_loss *loss)
{
	const uint64_t known = d->present;
	uint64_t present = 0;

	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		present |= leases[no] ? BIT(no) : 0;
		if (!(known & BIT(no)) || !has_left(&d->watches[no], leases[no]))
			continue;
		note_if_lost(d, no, lease_us, loss);
		d->unchanged &= ~BIT(no);
	}
	if (!d->has_read)
		d->present = present;
	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		if (!leases[no])
			continue;
		if (!(known & BIT(no)) || is_renewed(&d->watches[no], leases[no]))
			note_change(d, no, leases[no], now_us);
		else if (d->was_interrupted)
			d->watches[no].changed_at = now_us;
	}
	if (!d->has_read)
		d->unchanged = present;
	d->present = present;
	d->read_at = now_us;
	d->has_read = true;
	d->was_interrupted = false;
}
