#include "role/attention/backlog.h"

#include <inttypes.h>

#include "base/clock.h"

#define WINDOW_US   US_PER_MIN
#define SHORTEST_US US_PER_S /* of a measurement */

static uint64_t excess(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

struct backlog_estimate backlog_measure(struct backlog_meter *meter, struct backlog_sample now)
{
	uint64_t done;
	int64_t span_us;

	if (meter->newer.waiting < BACKLOG_MIN) /* idle time says nothing of the pace */
		meter->older = meter->newer = now;
	if (now.at_us - meter->newer.at_us >= WINDOW_US) {
		meter->older = meter->newer;
		meter->newer = now;
	}
	span_us = now.at_us - meter->older.at_us;
	/* New pins hide progress in one number, and removals in the other. */
	done = excess(now.pinned, meter->older.pinned);
	if (done < excess(meter->older.waiting, now.waiting))
		done = meter->older.waiting - now.waiting;
	if (done == 0 || span_us < SHORTEST_US)
		return (struct backlog_estimate){ .pace = span_us < WINDOW_US ? PACE_UNKNOWN
									      : PACE_STALLED };
	return (struct backlog_estimate){
		.pace = PACE_MOVING,
		.seconds =
			(int64_t)((double)now.waiting / (double)done * (double)span_us / US_PER_S),
	};
}

const char *backlog_text(struct backlog_estimate estimate, struct arena *mem)
{
	const int64_t minutes = estimate.seconds / 60, hours = minutes / 60;
	const char *span = "less than 2 minutes";

	if (estimate.pace == PACE_UNKNOWN)
		return "The pace is not known yet.";
	if (estimate.pace == PACE_STALLED)
		return "None was pinned in the last minute.";
	if (hours >= 48)
		span = arena_printf(mem, "about %" PRId64 " days", hours / 24);
	else if (hours >= 2)
		span = arena_printf(mem, "about %" PRId64 " hours", hours);
	else if (minutes >= 2)
		span = arena_printf(mem, "about %" PRId64 " minutes", minutes);
	return arena_printf(mem, "At the current pace they need %s.", span);
}

struct backlog_sample backlog_sum(const struct shard_copies *parts, size_t n, unsigned all_shards)
{
	struct backlog_sample sum = { .is_counted = true };
	unsigned shards = 0;

	for (const struct shard_copies *part = parts; part < parts + n; part++) {
		if (part->shards == 0)
			continue;
		shards += part->shards;
		sum.waiting += part->waiting;
		sum.pinned += part->pinned;
		sum.is_counted &= part->is_counted;
	}
	if (shards == 0)
		return (struct backlog_sample){ 0 };
	sum.waiting = sum.waiting * all_shards / shards;
	sum.pinned = sum.pinned * all_shards / shards;
	sum.is_estimate = shards != all_shards;
	return sum;
}
