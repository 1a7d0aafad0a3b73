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

/* As opa_check(), for a worker's call.  Only a result that names the action denies. */
bool opa_check_worker(struct access *access, const struct principal *who,
		      const struct access_request *request, struct arena *mem, const char **denied,
		      struct err *err) MUST_CHECK;
