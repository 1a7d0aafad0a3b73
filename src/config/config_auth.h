/* config_auth.h -- what the auth.* options mean together. */
#pragma once

#include "auth/issuer.h"
#include "config/config.h"
#include "model/origin_filter.h"

/* The issuer of auth.oidc.issuer, if any, and those of auth.oidc.issuers. */
bool config_issuers(const struct config_oidc *oidc, struct arena *mem, struct issuer **out,
		    size_t *n, struct err *err) MUST_CHECK;

/* The roles of auth.wallet.register_role; 0 if it is not set. */
bool config_register_roles(const struct config_auth *auth, unsigned *out,
			   struct err *err) MUST_CHECK;

/* The networks of auth.trusted_proxies. */
bool config_proxies(const struct config_auth *auth, struct arena *mem, struct ip_net **out,
		    struct err *err) MUST_CHECK;

/* Reports the first problem that no single option shows. */
bool config_auth_check(const struct config_auth *auth, struct arena *mem,
		       struct err *err) MUST_CHECK;
