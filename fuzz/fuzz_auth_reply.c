/* Replies of an auth server.  Only an explicit yes admits a caller or grants an action. */
#include "fuzz_target.h"

#include "grpc/wire.h"
#include "role/auth/auth_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const Pinfold__V1__ValidateTokenResponse *token = grpc_unpack(
		&pinfold__v1__validate_token_response__descriptor, SLICE_OF(data, size), mem);
	const Pinfold__V1__CheckPermissionResponse *permission = grpc_unpack(
		&pinfold__v1__check_permission_response__descriptor, SLICE_OF(data, size), mem);
	struct authentication auth;
	struct decision decision;
	struct err err;

	if (token && wire_read_authentication(token, &auth, &err)) {
		assert(!auth.refused == !!token->valid);
		assert(auth.refused || (owner_valid(slice_str(auth.who.owner)) &&
					strcmp(auth.who.owner, token->principal->owner) == 0 &&
					strcmp(auth.who.subject, token->principal->subject) == 0));
	}
	if (permission && wire_read_decision(permission, &decision, &err))
		assert((decision.verdict == VERDICT_GRANTED) == !!permission->allowed);
	return 0;
}
