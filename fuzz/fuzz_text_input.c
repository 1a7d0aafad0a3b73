/* Decoding gives the same UTF-8 in one piece and byte by byte, and leaves no CR or NUL. */
#include <unistr.h>

#include "base/text_input.h"
#include "fuzz_target.h"

static void check(const char *encoding, const uint8_t *data, size_t size)
{
	CLEANUP(buf_free) struct buf whole = { 0 }, pieces = { 0 };
	CLEANUP(text_decoder_free) struct text_decoder first = { .encoding = encoding };
	CLEANUP(text_decoder_free) struct text_decoder second = { .encoding = encoding };
	struct err err;
	bool ok = text_decode(&first, SLICE_OF(data, size), true, &whole, &err), again = true;

	for (size_t i = 0; again && i < size; i++)
		again = text_decode(&second, SLICE_OF(data + i, 1), i + 1 == size, &pieces, &err);
	assert(ok == again && slice_eq(buf_slice(&whole), buf_slice(&pieces)));
	assert(slice_count(text_trim(buf_slice(&whole)), '\r') == 0);
	assert(slice_count(buf_slice(&whole), '\0') == 0);
	assert(whole.len == 0 || !u8_check(whole.ptr, whole.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check(NULL, data, size);
	check("UTF-16", data, size);
	check("Windows-1252", data, size);
	return 0;
}
