/* policies.h -- the stored policy (auth/policy.h) of each owner, and the one for ALL_OWNERS. */
#pragma once

#include "service/access/access.h"

/* The policy as it was stored, or an empty object.  The caller releases it. */
bool policies_get(struct access *access, struct slice owner, json_t **out,
		  struct err *err) MUST_CHECK;

/* Replaces a policy; an empty object removes it.  ERR_INVALID if it does not parse. */
bool policies_set(struct access *access, struct slice owner, const json_t *policy,
		  struct err *err) MUST_CHECK;

/* Brings the policy of an owner, or of ALL_OWNERS, into the cache. */
bool policies_load(struct access *access, struct slice owner, struct err *err) MUST_CHECK;

/* Sets *denied to the reason if either policy denies the request, else to NULL. */
bool policies_check(struct access *access, const struct principal *who,
		    const struct access_request *request, struct arena *mem, const char **denied,
		    struct err *err) MUST_CHECK;
