#include "fuzz_target.h"

#include "bus/bus_json.h"

/* A message that is accepted is accepted again after it was written, and then stays the same. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf first = { 0 };
	CLEANUP(buf_free) struct buf second = { 0 };
	struct bus_msg msg;
	struct err err;
	bool ok;

	if (!bus_json_read(SLICE_OF(data, size), mem, &msg, &err))
		return 0;
	bus_json_write(&msg, &first);
	if (first.len > BUS_JSON_MAX)
		return 0;
	ok = bus_json_read(buf_slice(&first), mem, &msg, &err);
	assert(ok);
	bus_json_write(&msg, &second);
	assert(slice_eq(buf_slice(&first), buf_slice(&second)));
	return 0;
}
