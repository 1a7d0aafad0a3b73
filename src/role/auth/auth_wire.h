/* auth_wire.h -- converts between access types and the messages of auth.proto.  Pure. */
#pragma once

#include <pinfold/v1/auth.pb-c.h>

#include "service/access/access.h"

#define AUTH_SERVICE "pinfold.v1.Auth"

/* Each gives a message in `mem`. */
Pinfold__V1__ValidateTokenResponse *wire_authentication(const struct authentication *auth,
							struct arena *mem);
Pinfold__V1__CheckPermissionRequest *wire_access_request(const struct principal *who,
							 const struct access_request *request,
							 struct arena *mem);
Pinfold__V1__CheckPermissionResponse *wire_decision(const struct decision *decision,
						    struct arena *mem);

/* Each reads a message, to which the result may point.  ERR_INVALID names what is wrong. */
bool wire_read_authentication(const Pinfold__V1__ValidateTokenResponse *message,
			      struct authentication *out, struct err *err) MUST_CHECK;
bool wire_read_access_request(const Pinfold__V1__CheckPermissionRequest *message, struct arena *mem,
			      struct principal *who, struct access_request *out,
			      struct err *err) MUST_CHECK;
bool wire_read_decision(const Pinfold__V1__CheckPermissionResponse *message, struct decision *out,
			struct err *err) MUST_CHECK;
