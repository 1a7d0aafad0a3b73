/* A stream of reflection requests, which need no credentials.  Each gets one reply. */
#include "fuzz_target.h"

#include <grpc/reflection/v1/reflection.pb-c.h>

#include "grpc/builtin.h"

struct consumer {
	struct http_response res;
	const struct http_consume_ops *ops;
	void *arg;
};

void __wrap_http_response_consume(struct http_response *res, const struct http_consume_ops *ops,
				  void *arg);

void __wrap_http_response_consume(struct http_response *res, const struct http_consume_ops *ops,
				  void *arg)
{
	struct consumer *c = CONTAINER_OF(res, struct consumer, res);

	c->ops = ops;
	c->arg = arg;
}

static void check_replies(struct slice requests, struct slice replies, struct arena *mem)
{
	struct slice message;

	while (grpc_next_frame(&requests, &message) == GRPC_FRAME_WHOLE) {
		const Grpc__Reflection__V1__ServerReflectionResponse *reply = NULL;

		if (grpc_next_frame(&replies, &message) == GRPC_FRAME_WHOLE)
			reply = grpc_unpack(
				&grpc__reflection__v1__server_reflection_response__descriptor,
				message, mem);
		assert(reply && reply->message_response_case != 0);
	}
	assert(requests.len == 0 && replies.len == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct consumer c = { 0 };
	struct grpc_server server;
	struct grpc_call call = { .ctx = &server, .res = &c.res, .mem = mem };
	struct err err = { 0 };
	bool ok;

	grpc_server_init(&server, NULL);
	ok = grpc_reflection_service(&server, GRPC_REFLECTION).methods[0].handler(&call, &err);
	assert(ok && c.ops);
	ok = c.ops->chunk(c.arg, SLICE_OF(data, size / 2), false, &out, &err) &&
	     c.ops->chunk(c.arg, SLICE_OF(data + size / 2, size - size / 2), true, &out, &err);
	c.ops->close(c.arg);
	if (ok)
		check_replies(SLICE_OF(data, size), buf_slice(&out), mem);
	else
		assert(err.code == ERR_INVALID && *err.text);
	return 0;
}
