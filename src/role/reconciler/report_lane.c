#include "role/reconciler/report_lane.h"

#include <stdatomic.h>

#include "base/alloc.h"
#include "planning/batch.h"

struct report_lane {
	struct report_lane_options options;
	uint64_t shards;
	struct replanner *replanner;
	struct arena *mem; /* of one step */
	_Atomic uint64_t reports;
};

struct report_lane *report_lane_new(const struct report_lane_options *options)
{
	struct report_lane *lane = xcalloc(1, sizeof(*lane));

	lane->options = *options;
	lane->shards = lane_shards(options->lane);
	lane->replanner = replanner_new(&options->replan);
	lane->mem = arena_new();
	return lane;
}

void report_lane_free(struct report_lane *lane)
{
	if (!lane)
		return;
	replanner_free(lane->replanner);
	arena_free(lane->mem);
	xfree(lane);
}

uint64_t report_lane_count(const struct report_lane *lane)
{
	return lane->reports;
}

/* A report that is lost is asked for again (R10). */
static void collect(void *batch, const struct bus_msg *msg)
{
	struct copy half = msg->copy;

	half.peer_no = msg->peer_no;
	half.gen = 0; /* a worker has no say in the desired state */
	half.desired = false;
	batch_add_observed(batch, msg->cid, &half);
}

static bool record(struct report_lane *lane, const struct batch *batch, size_t n_reports,
		   struct err *err)
{
	size_t n;
	const struct replan_item *items = batch_items(batch, &n);

	if (!replan(lane->replanner, items, n, err))
		return false;
	lane->reports += n_reports;
	return true;
}

static bool take_reports(struct report_lane *lane, bool *more, struct err *err)
{
	const struct batch_source source = { .bus = lane->options.replan.bus,
					     .topic = BUS_PIN_STATUS,
					     .lane = lane->options.lane.index,
					     .collect = collect };
	struct batch *batch = batch_new(lane->mem);
	struct batch_filled filled;

	if (!batch_fill(batch, &source, lane->options.batch_max, &filled, err))
		return false;
	*more = filled.more;
	return record(lane, batch, filled.messages, err);
}

/* A report that only waits for its turn is recorded with the rows, so its pin stays on the short path. */
static bool write_deferred(struct report_lane *lane, int64_t *due_us, struct err *err)
{
	const struct replan_options *o = &lane->options.replan;
	const struct deferred_work work =
		store_deferred(o->store, lane->shards, lane->options.batch_max, lane->mem);
	struct batch *batch = batch_new(lane->mem);
	size_t n_reports = 0;

	if (work.next_us < *due_us)
		*due_us = work.next_us;
	for (size_t i = 0; i < work.n_spent; i++)
		spent_wakes_add_forgotten(o->spent, &work.spent[i]);
	for (size_t i = 0; i < work.cids.n; i++) {
		batch_set_deferred(batch, batch_add(batch, work.cids.at[i]));
		n_reports += bus_take_cid(o->bus, BUS_PIN_STATUS, work.cids.at[i], collect, batch);
	}
	return record(lane, batch, n_reports, err);
}

bool report_lane_step(struct report_lane *lane, int64_t *due_us, struct err *err)
{
	struct clock *clock = lane->options.replan.clock;
	bool more;

	arena_reset(lane->mem);
	*due_us = clock_mono_us(clock) + lane->options.idle_us;
	if (!take_reports(lane, &more, err) || !write_deferred(lane, due_us, err))
		return false;
	if (more)
		*due_us = clock_mono_us(clock);
	return true;
}
