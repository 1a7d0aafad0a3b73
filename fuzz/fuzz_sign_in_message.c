/* Signed messages, and the DIDs in them. */
#include "fuzz_target.h"

#include "auth/sign_in_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sign_in_message message;
	struct err err = { 0 };
	struct did again;

	if (!sign_in_message_parse(SLICE_OF(data, size), mem, &message, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	assert(did_parse(slice_str(message.did.text), mem, &again, &err));
	assert(strcmp(again.text, message.did.text) == 0);
	assert(!did_verify(&again, SLICE_OF(data, size), SLICE_OF(data + size - 65, 65)));
	return 0;
}
