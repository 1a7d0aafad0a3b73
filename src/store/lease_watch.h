/*
 * lease_watch.h -- detects an abandoned lease without comparing wall clocks.
 *
 * The expiry time in a lease comes from its holder's clock, which may have been far ahead.  A live
 * holder rewrites the lease within every period, so a waiter can time that period itself.
 */
#pragma once

#include <stdbool.h>

#include "base/clock.h"

/* What somebody who waits for a lease has seen of it; zeros at first. */
struct lease_watch {
	uint64_t epoch;
	int64_t until, since_us;
};

/* Records a read of the lease, and returns whether it has been unchanged for `period_us` on the
 * monotonic clock.  Every renewal must change `epoch` or `until`.  The caller takes the lease with a
 * compare-and-set on what it has read. */
static inline bool lease_watch_expired(struct lease_watch *watch, uint64_t epoch, int64_t until,
				       int64_t period_us, struct clock *clock)
{
	int64_t now = clock_mono_us(clock);

	if (watch->epoch != epoch || watch->until != until)
		*watch = (struct lease_watch){ epoch, until, now };
	return now - watch->since_us >= period_us;
}
