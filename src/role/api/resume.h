/*
 * resume.h -- lets a download go on in a further request after its credential has expired.
 *
 * A reply carries a sealed token, which the client sends back beside the same credential.  It opens only
 * the path of the pin that the caller could already read, and ends with a revocation, or a day after the
 * expiry.  Roles and policies apply as to any request.
 */
#pragma once

#include "role/api/call.h"

/* Adds the token to the reply, if the caller's credential is valid and will expire. */
void resume_offer(struct call *c);

/* For a refused credential: replaces *auth if the request has a token that is valid for it. */
bool resume_identify(const struct call *c, struct arena *mem, struct authentication *auth,
		     struct err *err) MUST_CHECK;
