#include "fuzz_target.h"

#include <pinfold/v1/pins.pb-c.h>

#include "grpc/message_json.h"

/* The input is a request body, and also a timeout. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const ProtobufCMessageDescriptor *type = &pinfold__v1__create_pin_request__descriptor;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice rest = SLICE_OF(data, size), bytes;
	unsigned ms;

	assert(!grpc_parse_timeout(rest, &ms) || ms > 0);
	while (grpc_next_frame(&rest, &bytes) == GRPC_FRAME_WHOLE) {
		const ProtobufCMessage *message = grpc_unpack(type, bytes, mem);
		json_auto_t *first = NULL;
		json_auto_t *second = NULL;
		struct err err;
		bool ok;

		if (!message || !message_to_json(message, &first, &err))
			continue;
		bytes = grpc_pack(message_from_json(type, first, mem), mem);
		ok = message_to_json(grpc_unpack(type, bytes, mem), &second, &err);
		assert(ok && json_equal(first, second));
	}
	return 0;
}
