#include "store/scylla/log_stripes.h"

#include <assert.h>

#include "base/clock.h"
#include "store/streams.h"

/* The audit log has 16 shards, so each node gets at least four token ranges, which evens out chance. */
#define NODES_PER_STRIPE 4

unsigned log_audit_stripes(uint64_t nodes)
{
	const unsigned count = stripes_for(nodes, NODES_PER_STRIPE);

	return count < AUDIT_STRIPES_MAX ? count : AUDIT_STRIPES_MAX;
}

struct slice log_schedule(struct slice stream)
{
	if (slice_starts_with(stream, USAGE_STREAM_PREFIX) ||
	    slice_starts_with(stream, REMOVAL_STREAM_PREFIX)) {
		slice_cut(&stream, '/');
		return stream;
	}
	if (slice_starts_with(stream, AUDIT_WEEK_PREFIX) && !slice_eq(stream, EVENT_WEEKS_INDEX))
		return AUDIT_SCHEDULE;
	return (struct slice){ 0 };
}

unsigned log_stripe_count(struct stripes *stripes, struct slice stream, int64_t ms)
{
	const struct slice schedule = log_schedule(stream);

	return schedule.len > 0 ? stripes_at(stripes, schedule, ms).count : 1;
}

struct log_copies log_copies_of(struct stripes *stripes, const struct event_row *record)
{
	unsigned count = log_stripe_count(stripes, record->stream, record->at / US_PER_MS);
	struct log_copies copies = { 0 };

	assert(count <= 1U << (LOG_COPIES_MAX - 1));
	for (; count > 0; count /= 2) {
		const uint8_t stripe = stripes_of_id(&record->id, count);

		if (copies.n == 0 || stripe != copies.stripes[copies.n - 1])
			copies.stripes[copies.n++] = stripe;
	}
	return copies;
}
