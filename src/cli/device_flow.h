/* device_flow.h -- gets an access token by the OAuth device flow (RFC 8628). */
#pragma once

#include "base/arena.h"
#include "base/err.h"

struct device_flow {
	const char *issuer, *client_id, *scope, *audience;
	const char *acr_values; /* may be empty */
	const char *ca_file;    /* may be NULL */
};

/* Tells the user on stderr where to sign in, and waits until that is done. */
bool device_flow_run(const struct device_flow *flow, struct arena *mem, const char **token,
		     struct err *err) MUST_CHECK;
