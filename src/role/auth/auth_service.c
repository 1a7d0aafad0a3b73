#include "role/auth/auth_service.h"

#include "base/log.h"
#include "role/auth/auth_wire.h"

#define BEARER "bearer "

static struct slice bearer_token(const struct http_request *req)
{
	const struct slice *value = http_header_get(req, "Authorization");
	size_t n = strlen(BEARER);

	if (!value || value->len <= n || !http_name_is(SLICE_OF(value->ptr, n), BEARER))
		return SLICE_LIT("");
	return SLICE_OF(value->ptr + n, value->len - n);
}

/* The cause goes to the log, not to a caller who may be unauthenticated. */
static bool fail_unavailable(struct grpc_call *call, const struct err *why)
{
	log_err(LOG_WARN, why, call->method->name);
	return grpc_fail(call, GRPC_UNAVAILABLE, "access cannot be checked; the log has the cause");
}

static bool admit(struct grpc_call *call, struct err *err)
{
	const struct auth_service *service = call->ctx;
	const struct access_request request = { ACTION_AUTH_CHECK, ALL_OWNERS,
						ip_from_v6(call->req->peer.ip) };
	struct audit_event event = { .action = request.action, .address = request.address };
	struct decision decision = { VERDICT_DENIED };
	struct authentication auth;

	if (!access_authenticate(service->access, bearer_token(call->req), call->mem, &auth, err) ||
	    (!auth.refused &&
	     !access_authorize(service->access, &auth.who, &request, call->mem, &decision, err)))
		return fail_unavailable(call, err);
	if (decision.verdict == VERDICT_GRANTED)
		return true;
	event.who = auth.refused ? NULL : &auth.who;
	event.owner = slice_str(auth.refused ? "" : auth.who.owner);
	event.operation =
		slice_str(arena_printf(call->mem, AUTH_SERVICE "/%s", call->method->name));
	event.reason = auth.refused ? auth.refused : decision.why;
	event.outcome = auth.refused ? "unauthorized" : "forbidden";
	audit_queue(service->audit, &event);
	return auth.refused
		       ? grpc_fail(call, GRPC_UNAUTHENTICATED, "Access token is missing or invalid")
		       : grpc_fail(call, GRPC_PERMISSION_DENIED, decision.why);
}

static bool validate_token(struct grpc_call *call, struct err *err)
{
	const Pinfold__V1__ValidateTokenRequest *request = call->request;
	const struct auth_service *service = call->ctx;
	struct authentication auth;

	if (!access_authenticate(service->access, grpc_slice(request->token), call->mem, &auth,
				 err))
		return fail_unavailable(call, err);
	return grpc_reply(call, &wire_authentication(&auth, call->mem)->base);
}

static bool check_permission(struct grpc_call *call, struct err *err)
{
	const struct auth_service *service = call->ctx;
	struct access_request request;
	struct decision decision;
	struct principal who;

	if (!wire_read_access_request(call->request, call->mem, &who, &request, err))
		return false;
	if (!access_authorize(service->access, &who, &request, call->mem, &decision, err))
		return fail_unavailable(call, err);
	return grpc_reply(call, &wire_decision(&decision, call->mem)->base);
}

struct grpc_service auth_service_methods(struct auth_service *service)
{
	static const struct grpc_method methods[] = {
		{ "ValidateToken", &pinfold__v1__validate_token_request__descriptor,
		  validate_token },
		{ "CheckPermission", &pinfold__v1__check_permission_request__descriptor,
		  check_permission },
	};

	return (struct grpc_service){ AUTH_SERVICE, methods, ARRAY_LEN(methods), service, admit };
}
