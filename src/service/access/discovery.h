/* discovery.h -- OpenID Connect discovery, for the server and for `pinfold login`. */
#pragma once

#include "auth/issuer.h"
#include "http_client/fetch.h"

/* Fetches an issuer's discovery document and checks that it names that issuer. */
bool oidc_discover(struct fetcher *fetcher, const char *issuer, struct json_doc **out,
		   struct err *err) MUST_CHECK;

/* The URL under `name` in that document; it must be https, or loopback as the issuer is. */
bool oidc_endpoint(const struct json_doc *discovery, const char *name, const char **out,
		   struct err *err) MUST_CHECK;
