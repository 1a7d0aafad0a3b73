/* The record of a removed pin, and the text that refers to one. */
#include "fuzz_target.h"

#include "service/removals.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row row = { .subject = SLICE_LIT("ada"), .body = SLICE_OF(data, size) };
	struct removal_ref ref, same;
	struct removal removal;
	struct err err;

	if (removal_ref_parse(row.body, &ref)) {
		assert(removal_ref_parse(slice_str(removal_ref_text(ref, mem)), &same));
		assert(same.at_us == ref.at_us && ulid_cmp(&same.id, &ref.id) == 0);
	}
	if (!removal_decode(&row, mem, &removal, &err)) {
		assert(err.code == ERR_CORRUPT);
		return 0;
	}
	row = removal_encode(&removal, mem);
	assert(row.body.len > 0);
	return 0;
}
