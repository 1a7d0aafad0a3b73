/* CheckPermission requests as other processes send them. */
#include "fuzz_target.h"

#include "grpc/wire.h"
#include "role/auth/auth_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void *message = grpc_unpack(&pinfold__v1__check_permission_request__descriptor,
					  SLICE_OF(data, size), mem);
	struct access_request request, again;
	struct principal who, same;
	struct err err = { 0 };

	if (!message || !wire_read_access_request(message, mem, &who, &request, &err))
		return 0;
	assert(wire_read_access_request(wire_access_request(&who, &request, mem), mem, &same,
					&again, &err));
	assert(again.action == request.action && slice_eq(again.owner, request.owner));
	assert(strcmp(same.subject, who.subject) == 0 && same.grants.here == who.grants.here &&
	       same.grants.everywhere == who.grants.everywhere);
	return 0;
}
