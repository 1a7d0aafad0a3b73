/* An issuer's key set. */
#include "fuzz_target.h"

#include "auth/jwt.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t signature[64] = { 1, [63] = 1 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err = { 0 };
	struct jwks set;

	if (!jwks_parse(SLICE_OF(data, size), mem, &set, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	for (size_t i = 0; i < set.n; i++) {
		assert(!jwks_find(&set, set.keys[i].id) == (set.keys[i].id.len == 0 && set.n > 1));
		assert(!public_key_verify(&set.keys[i], SLICE_OF(data, size),
					  SLICE_OF(signature, sizeof(signature))));
	}
	return 0;
}
