#include "fuzz_target.h"
#include "interop/upload_body.h"

/* Reads a form with the boundary "b" in pieces of this size. */
static bool rewrite(struct slice in, size_t piece, struct buf *sent)
{
	const struct upload_body_options options = { SLICE_LIT("multipart/form-data; boundary=b") };
	CLEANUP(upload_body_free) struct upload_body *body = NULL;
	struct rand_seeded rand;
	struct slice out;
	struct err err;

	rand_init_seeded(&rand, 1);
	if (!upload_body_new(&options, &rand.base, &body, &err))
		return false;
	for (size_t at = 0; at < in.len; at += piece) {
		bool last = at + piece >= in.len;

		if (!upload_body_feed(body, SLICE_OF(in.ptr + at, last ? in.len - at : piece), last,
				      &out, &err))
			return false;
		buf_add_slice(sent, out);
	}
	return true;
}

/* The result does not depend on where the body is cut. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(buf_free) struct buf whole = { 0 };
	CLEANUP(buf_free) struct buf cut = { 0 };
	bool ok = rewrite(SLICE_OF(data, size), size, &whole);
	bool same = rewrite(SLICE_OF(data, size), 1 + size % 7, &cut);

	assert(ok == same && (!ok || slice_eq(buf_slice(&whole), buf_slice(&cut))));
	return 0;
}
