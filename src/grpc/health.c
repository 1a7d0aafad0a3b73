#include <grpc/health/v1/health.pb-c.h>

#include "grpc/builtin.h"

#define STATUS(name) GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__##name

typedef Grpc__Health__V1__HealthCheckResponse Response;

static Response health_of(const struct grpc_call *call)
{
	const Grpc__Health__V1__HealthCheckRequest *request = call->request;
	const struct grpc_server *server = call->ctx;
	Response response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
	bool known = !*request->service;

	for (size_t i = 0; i < server->n_services; i++)
		known |= strcmp(server->services[i].name, request->service) == 0;
	if (!known)
		response.status = STATUS(SERVICE_UNKNOWN);
	else if (http_response_unwanted(call->res) || readiness_problem(server->readiness) ||
		 (server->ready && !server->ready(server->ready_ctx)))
		response.status = STATUS(NOT_SERVING);
	else
		response.status = STATUS(SERVING);
	return response;
}

static bool check(struct grpc_call *call, struct err *err UNUSED)
{
	const Response response = health_of(call);

	if (response.status == STATUS(SERVICE_UNKNOWN))
		return grpc_fail(call, GRPC_NOT_FOUND, "this server has no such service");
	return grpc_reply(call, &response.base);
}

struct watch {
	struct grpc_call *call;
	Response last;
};

static bool next_change(void *arg, struct buf *out, enum http_next *then, struct err *err UNUSED)
{
	struct watch *w = arg;
	const Response now = health_of(w->call);

	if (now.status != w->last.status)
		grpc_add_frame(out, &now.base);
	w->last = now;
	*then = http_response_unwanted(w->call->res) ? HTTP_NEXT_END : HTTP_NEXT_LATER;
	return true;
}

static bool watch(struct grpc_call *call, struct err *err UNUSED)
{
	static const struct http_stream_ops ops = { .next = next_change };
	struct watch *w = arena_new_of(call->mem, struct watch);

	*w = (struct watch){ .call = call, .last.status = STATUS(UNKNOWN) };
	grpc_begin_stream(call);
	http_response_stream(call->res, &ops, w);
	return true;
}

struct grpc_service grpc_health_service(struct grpc_server *server)
{
	static const struct grpc_method methods[] = {
		{ "Check", &grpc__health__v1__health_check_request__descriptor, check,
		  .way = HTTP_AT_ONCE },
		{ "Watch", &grpc__health__v1__health_check_request__descriptor, watch },
	};

	return (struct grpc_service){ "grpc.health.v1.Health", methods, ARRAY_LEN(methods), server,
				      .while_unready = true };
}
