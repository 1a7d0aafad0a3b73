/* The position of a scrub, as a worker sends it. */
#include "fuzz_target.h"

#include "service/scrub_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scrub_state state, same;
	struct err err;

	if (!scrub_state_parse(SLICE_OF(data, size), &state, &err))
		return 0;
	assert(state.bucket < PEER_PIN_BUCKETS);
	assert(scrub_state_parse(scrub_state_text(&state, mem), &same, &err));
	assert(slice_eq(scrub_state_text(&state, mem), scrub_state_text(&same, mem)));
	return 0;
}
