/* The stored document of holds.h. */
#include "fuzz_target.h"

#include "service/documents.h"
#include "service/holds.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)data, size, 0, NULL);
	CLEANUP(json_decref) json_t *again = json_object();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds, same;
	struct err err;

	if (!holds_decode(body, mem, &holds, &err))
		return 0;
	holds_see_time(&holds, INT64_C(1800000000000000), holds.max_gap_us);
	holds_see_check(&holds, (uint32_t)size, mem);
	holds_encode(&holds, again);
	assert(holds_decode(again, mem, &same, &err));
	assert(same.epoch == holds.epoch && slice_eq(same.checked, holds.checked));
	return 0;
}
