/* Access tokens as clients send them. */
#include "fuzz_target.h"

#include "auth/bytes.h"
#include "auth/jwt.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t material[32] = { 1 };
	const struct public_key key = { ALG_EDDSA,
					.material = SLICE_OF(material, sizeof(material)) };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(jwt_clear) struct jwt jwt = { 0 };
	struct err err = { 0 };
	int64_t expires_at;

	if (!jwt_parse(SLICE_OF(data, size), mem, &jwt, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	assert(slice_eq_str(SLICE_OF(data + jwt.signed_part.len + 1,
				     size - jwt.signed_part.len - 1),
			    base64url_text(jwt.signature, mem)));
	assert(!jwt_verify(&jwt, &key, &(struct jwt_expected){ "i", "a", 1 }, &expires_at, &err));
	return 0;
}
