/* opa.h -- asks an Open Policy Agent about a request that the built-in checks allow. */
#pragma once

#include "service/access/access.h"

/* Sets *denied to the reason unless the result is true or has "allow": true.  Does nothing if no
 * OPA is configured.  ERR_UNAVAILABLE if it gives no valid answer. */
bool opa_check(struct access *access, const struct principal *who,
	       const struct access_request *request, struct arena *mem, const char **denied,
	       struct err *err) MUST_CHECK;

/* Reads OPA's reply.  Pure. */
bool opa_read_reply(struct slice body, struct arena *mem, const char **denied,
		    struct err *err) MUST_CHECK;

/* Why OPA denies a worker's call, or NULL.  Only a result that names the action denies.  A decision
 * is reused for ACCESS_CACHE_US, and for as long as OPA cannot be asked. */
const char *opa_check_worker(struct access *access, const struct principal *who,
			     const struct access_request *request, struct arena *mem);
