/* A size that is accepted fits a signed number, and its digits are read back to the same value. */
#include <inttypes.h>

#include "config/option_value.h"
#include "fuzz_target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	uint64_t bytes, again = 0;
	bool ok;

	if (!size_parse((const char *)arena_copy(mem, SLICE_OF(data, size)).ptr, &bytes))
		return 0;
	ok = size_parse(arena_printf(mem, "%" PRIu64, bytes), &again);
	assert(ok && again == bytes && bytes <= INT64_MAX);
	return 0;
}
