/* A file of pins to migrate gives the same pins in one piece and byte by byte. */
#include "fuzz_target.h"

#include "cli/migrate/pin_file.h"

static bool add_pin(void *pins, struct slice text, struct err *err UNUSED)
{
	buf_add_slice(pins, text_trim(text));
	buf_add(pins, "", 1);
	return true;
}

static bool split(struct slice rest, size_t step, struct buf *pins)
{
	struct pin_file file = { 0 };
	struct err err = { 0 };
	bool ok = true;

	for (; ok && rest.len > 0; rest = SLICE_OF(rest.ptr + step, rest.len - step))
		ok = pin_file_feed(&file, SLICE_OF(rest.ptr, step), false, add_pin, pins, &err);
	ok = ok && pin_file_feed(&file, SLICE_LIT(""), true, add_pin, pins, &err);
	assert(ok || *err.text);
	pin_file_free(&file);
	return ok;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(buf_free) struct buf whole = { 0 };
	CLEANUP(buf_free) struct buf bytewise = { 0 };
	bool ok = split(SLICE_OF(data, size), size, &whole);
	bool also = split(SLICE_OF(data, size), 1, &bytewise);

	assert(ok == also && (!ok || slice_eq(buf_slice(&whole), buf_slice(&bytewise))));
	return 0;
}
