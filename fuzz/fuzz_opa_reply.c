/* Replies of OPA. */
#include "fuzz_target.h"

#include "service/access/opa.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *denied = "";
	struct err err = { 0 };

	if (opa_read_reply(SLICE_OF(data, size), mem, &denied, &err) && !denied)
		assert(memmem(data, size, "true", 4));
	return 0;
}
