/*
 * oidc.h -- verifies access tokens of OpenID Connect issuers.
 *
 * oidc_step() refreshes the key sets in the background.  A token with an unknown key id triggers one
 * more fetch per issuer and cooldown.  While an issuer is down its last keys are used for a day, and
 * at most one request waits for it.  Verified tokens are cached for a minute.  Any thread.
 */
#pragma once

#include "base/jobs.h"
#include "http_client/fetch.h"
#include "service/access/access.h"

struct oidc_options { /* what they point to outlives the verifier */
	const struct issuer *issuers;
	size_t n_issuers;
	struct fetcher *fetcher;
	struct clock *clock;
	int64_t refresh_us, cooldown_us;
	struct jobs *jobs; /* may be NULL */
};

struct oidc *oidc_new(const struct oidc_options *options);
void oidc_free(struct oidc *oidc); /* NULL is fine */

/* The configured issuers; none if `oidc` is NULL. */
const struct issuer *oidc_issuers(const struct oidc *oidc, size_t *n);

/* Refreshes the key sets that are due.  Returns when to call it again, in monotonic us. */
int64_t oidc_step(struct oidc *oidc);

/* ERR_UNAVAILABLE if the token's issuer is configured but its keys cannot be had. */
bool oidc_verify(struct oidc *oidc, struct slice token, struct arena *mem,
		 struct authentication *out, struct err *err) MUST_CHECK;
