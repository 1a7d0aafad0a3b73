/* issuer.h -- the settings of an OpenID Connect issuer, and how its claims become a caller.  Pure. */
#pragma once

#include "auth/roles.h"
#include "json/json_reader.h"

struct role_mapping {
	struct slice value; /* of a claim */
	struct grants grants;
};

struct issuer {
	const char *url, *audience;
	const char *name;      /* the namespace of its subjects */
	const char *client_id; /* for the device flow; may be empty */
	const char *scope;     /* likewise */
	const char *identity_claim, *owner_claim;
	struct slice_list roles_claims;
	struct role_mapping *role_map;
	size_t n_role_map;
	struct pair_list owner_map; /* claim value to owner; not sorted */
	unsigned default_roles;
	struct slice_list step_up; /* acr or amr values that prove a second factor */
	bool refuse_id_tokens;
};

/* Reads an object with the members of the auth.oidc options into `mem`. */
bool issuer_parse(const json_t *json, struct arena *mem, struct issuer *out,
		  struct err *err) MUST_CHECK;

/* Maps the claims of a verified token.  ERR_INVALID if they name no identity. */
bool issuer_principal(const struct issuer *issuer, const json_t *claims, struct principal *out,
		      struct err *err) MUST_CHECK;
