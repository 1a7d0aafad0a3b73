#include "role/auth/auth_client.h"

#include "role/auth/auth_wire.h"

#define TIMEOUT_US (10 * US_PER_S)

static bool unavailable(struct err *err)
{
	err->code = ERR_UNAVAILABLE;
	return err_wrap(err, "auth.server");
}

static bool authenticate(void *client, struct slice credential, struct arena *mem,
			 struct authentication *out, struct err *err)
{
	Pinfold__V1__ValidateTokenRequest request = PINFOLD__V1__VALIDATE_TOKEN_REQUEST__INIT;
	const struct grpc_unary call = { "/" AUTH_SERVICE "/ValidateToken", &request.base,
					 &pinfold__v1__validate_token_response__descriptor,
					 TIMEOUT_US };
	const void *reply;

	request.token = grpc_bytes(credential);
	reply = grpc_invoke(client, &call, mem, err);
	return (reply && wire_read_authentication(reply, out, err)) || unavailable(err);
}

static bool authorize(void *client, const struct principal *who,
		      const struct access_request *request, struct arena *mem, struct decision *out,
		      struct err *err)
{
	const struct grpc_unary call = { "/" AUTH_SERVICE "/CheckPermission",
					 &wire_access_request(who, request, mem)->base,
					 &pinfold__v1__check_permission_response__descriptor,
					 TIMEOUT_US };
	const void *reply = grpc_invoke(client, &call, mem, err);

	return (reply && wire_read_decision(reply, out, err)) || unavailable(err);
}

struct access_remote auth_client_remote(struct grpc_client *client)
{
	return (struct access_remote){ client, authenticate, authorize };
}
