#include "fuzz_target.h"
#include "interop/car_reader.h"

static bool check_cid(void *file, const struct cid *cid, struct err *err UNUSED)
{
	const struct slice *bytes = file;

	assert(memmem(bytes->ptr, bytes->len, cid->bytes, cid->len));
	return true;
}

/* The outcome does not depend on where the file is cut. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice file = SLICE_OF(data, size);
	struct car_reader whole = { &file, check_cid, check_cid }, cut = whole;
	size_t half = size / 2;
	struct err err;
	bool ok = car_reader_feed(&whole, file, true, &err);
	bool same = car_reader_feed(&cut, SLICE_OF(data, half), false, &err) &&
		    car_reader_feed(&cut, SLICE_OF(data + half, size - half), true, &err);

	assert(ok == same);
	car_reader_free(&whole);
	car_reader_free(&cut);
	return 0;
}
