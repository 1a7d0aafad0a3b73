/* Session tokens as clients send them. */
#include "fuzz_target.h"

#include "service/access/sessions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct session_token token;

	if (!session_token_parse(SLICE_OF(data, size), mem, &token))
		return 0;
	assert(owner_valid(token.owner) && token.id.len == SESSION_ID_LEN);
	assert(token.secret.ptr + token.secret.len == data + size);
	return 0;
}
