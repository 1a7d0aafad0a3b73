#include "config/config_auth.h"

static json_t *list_json(struct texts list)
{
	json_t *array = json_array();

	for (size_t i = 0; i < list.n; i++)
		json_array_append_new(array, json_string(list.items[i]));
	return array;
}

static bool parse_options(const struct config_oidc *o, struct arena *mem, struct issuer *out,
			  struct err *err)
{
	json_t *object =
		json_pack("{ss ss ss ss ss ss ss ss so so so so sb}", "issuer", o->issuer,
			  "audience", o->audience, "name", o->name, "client_id", o->client_id,
			  "scope", o->scope, "identity_claim", o->identity_claim, "owner_claim",
			  o->owner_claim, "default_role", o->default_role, "roles_claims",
			  list_json(o->roles_claims), "role_map", list_json(o->role_map),
			  "owner_map", list_json(o->owner_map), "step_up", list_json(o->step_up),
			  "refuse_id_tokens", (int)o->refuse_id_tokens);
	bool ok = object ? issuer_parse(object, mem, out, err)
			 : err_set(err, ERR_INVALID, "a value is not valid UTF-8");

	json_decref(object);
	return ok || err_wrap(err, "auth.oidc");
}

static bool check_distinct(const struct issuer *issuers, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < i; k++)
			if (strcmp(issuers[i].url, issuers[k].url) == 0 ||
			    strcmp(issuers[i].name, issuers[k].name) == 0)
				return err_set(
					err, ERR_INVALID,
					"auth.oidc.issuers: two issuers have the URL or name of %s",
					issuers[i].url);
	return true;
}

bool config_issuers(const struct config_oidc *oidc, struct arena *mem, struct issuer **out,
		    size_t *n, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const json_t *list;

	if (!json_parse(slice_str(*oidc->issuers ? oidc->issuers : "[]"),
			&(struct json_limits){ 0 }, &doc, err) ||
	    !json_is_array(json_root(doc)))
		return err_set(err, ERR_INVALID,
			       "auth.oidc.issuers: expected a JSON list of objects");
	list = json_root(doc);
	*out = arena_new_array(mem, struct issuer, json_array_size(list) + 1);
	*n = 0;
	if (!*oidc->issuer && (*oidc->audience || *oidc->default_role || oidc->role_map.n > 0))
		return err_set(err, ERR_INVALID,
			       "auth.oidc.issuer must be set when other auth.oidc options are set");
	if (*oidc->issuer && !parse_options(oidc, mem, &(*out)[(*n)++], err))
		return false;
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!issuer_parse(json_array_get(list, i), mem, &(*out)[(*n)++], err))
			return err_wrap(err, "auth.oidc.issuers[%zu]", i);
	return check_distinct(*out, *n, err);
}

bool config_register_roles(const struct config_auth *auth, unsigned *out, struct err *err)
{
	enum user_role role;

	*out = 0;
	if (!*auth->wallet.register_role)
		return true;
	if (!user_role_parse(slice_str(auth->wallet.register_role), &role) ||
	    ROLE_BIT(role) & ROLES_SERVICE_WIDE)
		return err_set(err, ERR_INVALID,
			       "auth.wallet.register_role: expected viewer, pinner, owner-admin, "
			       "billing or auditor");
	*out = ROLE_BIT(role);
	return true;
}

bool config_proxies(const struct config_auth *auth, struct arena *mem, struct ip_net **out,
		    struct err *err)
{
	*out = arena_new_array(mem, struct ip_net, auth->trusted_proxies.n);
	for (size_t i = 0; i < auth->trusted_proxies.n; i++)
		if (!ip_net_parse(slice_str(auth->trusted_proxies.items[i]), &(*out)[i], err))
			return err_wrap(err, "auth.trusted_proxies");
	return true;
}

bool config_auth_check(const struct config_auth *auth, struct arena *mem, struct err *err)
{
	const char *resolver = auth->wallet.resolver;
	struct issuer *issuers;
	struct ip_net *proxies;
	unsigned roles;
	size_t n;

	if (*auth->secrets_file && *auth->vault.url)
		return err_set(err, ERR_INVALID,
			       "auth.secrets_file cannot be combined with auth.vault.url");
	if (!*auth->vault.url != !*auth->vault.token_file)
		return err_set(err, ERR_INVALID,
			       "auth.vault.url and auth.vault.token_file need each other");
	if (!*auth->wallet.url && (*auth->wallet.register_role || *resolver))
		return err_set(err, ERR_INVALID,
			       "auth.wallet.url must be set when auth.wallet.register_role or "
			       "auth.wallet.resolver is set");
	if (*resolver && !slice_ends_with(slice_str(resolver), "/"))
		return err_set(err, ERR_INVALID, "auth.wallet.resolver: the URL must end with /");
	return config_issuers(&auth->oidc, mem, &issuers, &n, err) &&
	       config_register_roles(auth, &roles, err) && config_proxies(auth, mem, &proxies, err);
}
