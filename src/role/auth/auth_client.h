/* auth_client.h -- lets an auth server authenticate and authorise this process's requests. */
#pragma once

#include "grpc/client.h"
#include "service/access/access.h"

/* Every failure of a call is ERR_UNAVAILABLE, so the request is refused.  `client` outlives it. */
struct access_remote auth_client_remote(struct grpc_client *client);
