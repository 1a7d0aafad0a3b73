/* lag.h -- when a node of an upload is so far behind another that it drops out.  Pure. */
#pragma once

#include <stdbool.h>

#include "base/clock.h"

#define LAG_GRACE_US   (3 * US_PER_S)
#define LAG_SILENCE_US (10 * US_PER_S)

struct lag { /* how long another node has had nothing to do because of this one */
	int64_t total_us;
	int64_t silent_us; /* since this one last took a byte */
};

/* While the body arrives: the node has stopped, or it takes about three times as long as the fastest. */
static inline bool lag_is_too_long(struct lag lag, int64_t elapsed_us)
{
	return lag.silent_us > LAG_SILENCE_US ||
	       lag.total_us > LAG_GRACE_US + 2 * (elapsed_us - lag.total_us);
}

/* For a later step: how long the other nodes are awaited after the first has taken `first_us` for it. */
static inline int64_t lag_grace_us(int64_t first_us)
{
	return LAG_GRACE_US + (first_us < US_PER_MIN ? first_us : US_PER_MIN);
}
