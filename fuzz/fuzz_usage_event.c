/* Bodies of usage events. */
#include "fuzz_target.h"

#include "store/usage_log.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct usage_event event;

	if (usage_event_decode(SLICE_OF(data, size), &event))
		assert(slice_eq(usage_event_row(SLICE_LIT("a"), &event, 0, 0, mem).body,
				SLICE_OF(data, size)));
	return 0;
}
