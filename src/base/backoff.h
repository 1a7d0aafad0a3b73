/* backoff.h -- exponential back-off and jitter.  Pure; the caller chooses the unit of time. */
#pragma once

#include <stdint.h>

struct backoff {
	int64_t first, max; /* not negative; `max` wins if it is the smaller */
	unsigned factor;    /* at least 2 */
};

/* The delay after `earlier` earlier delays: first * factor^earlier, at most `max`. */
int64_t backoff_delay(struct backoff backoff, uint64_t earlier);

/* A value from `low` to `high` inclusive, chosen by `random`; `high` if that is the smaller. */
int64_t backoff_jitter(int64_t low, int64_t high, uint64_t random);
