#include "base/backoff.h"

#include <assert.h>

int64_t backoff_delay(struct backoff backoff, uint64_t earlier)
{
	int64_t delay = backoff.first;

	assert(backoff.first >= 0 && backoff.max >= 0 && backoff.factor >= 2);
	for (; earlier > 0 && delay > 0 && delay < backoff.max; earlier--)
		if (__builtin_mul_overflow(delay, backoff.factor, &delay))
			return backoff.max;
	return delay < backoff.max ? delay : backoff.max;
}

int64_t backoff_jitter(int64_t low, int64_t high, uint64_t random)
{
	assert(low >= 0);
	return high > low ? low + (int64_t)(random % ((uint64_t)(high - low) + 1)) : high;
}
