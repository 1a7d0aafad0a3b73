/* The input is a Retry-After value, then a line break and a Date value. */
#include "base/arena.h"
#include "base/clock.h"
#include "fuzz_target.h"
#include "http_client/retry.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice rest = SLICE_OF(data, size);
	const char *value = (const char *)arena_copy(mem, slice_cut(&rest, '\n')).ptr;
	const char *date = (const char *)arena_copy(mem, rest).ptr;
	const int64_t wait_us = http_retry_after_us(value, date, 20000 * US_PER_DAY);

	assert(wait_us >= 0 && wait_us <= 365 * US_PER_DAY);
	assert(http_retry_wait_us((struct backoff){ 1000, US_PER_S, 2 }, size, wait_us, size) >=
	       wait_us);
	return 0;
}
