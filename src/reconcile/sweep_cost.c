#include "reconcile/sweep_cost.h"

#include "base/clock.h"

uint64_t sweep_requests(const struct sweep_work *work)
{
	return 4 * work->pages + 6 * work->checked + 20 * work->replanned + 2 * work->orphans;
}

int64_t sweep_pause_us(const struct sweep_work *work, struct sweep_pace pace)
{
	int64_t us = pace.budget ? (int64_t)(sweep_requests(work) * US_PER_S / pace.budget) : 0;

	return us > pace.pause_us ? us : pace.pause_us;
}

static struct sweep_work settled_step(unsigned index_share)
{
	return (struct sweep_work){ .pages = 1,
				    .checked = SWEEP_CIDS / index_share,
				    .orphans = sweep_orphans(SWEEP_CIDS, index_share) };
}

static double work_seconds(double cids)
{
	return cids * SWEEP_CID_US / US_PER_S;
}

uint64_t sweep_budget_for(double cids, unsigned index_share, double seconds)
{
	const struct sweep_work step = settled_step(index_share);
	const double pauses = seconds - work_seconds(cids);

	if (pauses < 1)
		return 0;
	return (uint64_t)(cids / SWEEP_CIDS * (double)sweep_requests(&step) / pauses) + 1;
}

double sweep_seconds(double cids, unsigned index_share, struct sweep_pace pace)
{
	const struct sweep_work step = settled_step(index_share);

	return work_seconds(cids) +
	       cids / SWEEP_CIDS * (double)sweep_pause_us(&step, pace) / US_PER_S;
}

int64_t inventory_pause_us(int64_t interval_us, uint64_t pins)
{
	double times = pins > INVENTORY_PINS ? (double)pins / INVENTORY_PINS : 1;

	return (int64_t)((double)interval_us * times);
}
