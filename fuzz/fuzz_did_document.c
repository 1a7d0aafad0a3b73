/* Replies of a DID resolver. */
#include "fuzz_target.h"

#include "auth/did.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct public_key *keys;
	struct err err = { 0 };
	size_t n;

	if (!did_document_keys(SLICE_OF(data, size), "did:a:b", mem, &keys, &n, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	for (size_t i = 0; i < n; i++)
		assert(keys[i].alg < SIGNATURE_ALGS && keys[i].material.len >= 32);
	return 0;
}
