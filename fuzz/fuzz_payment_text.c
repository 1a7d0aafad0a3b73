/* Signature headers and amounts that payment providers send. */
#include "fuzz_target.h"

#include "auth/signature.h"
#include "billing/money.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice text = SLICE_OF(data, size), secret = SLICE_LIT("whsec_c2VjcmV0");
	const struct signed_message message = { text, text, text };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	__int128 n, back;
	struct err err;

	assert(!stripe_verify(secret, text, text, 1000, &err));
	assert(!webhook_verify(secret, &message, text, 1000, &err));
	assert(!webhook_verify(text, &message, text, 1000, &err));
	if (quantity_parse(text, &n))
		assert(n >= 0 && !(n >> 120));
	if (signed_decimal_parse(text, 6, &n))
		assert(signed_decimal_parse(slice_str(decimal_text(n, 6, mem)), 6, &back) &&
		       back == n);
	return 0;
}
