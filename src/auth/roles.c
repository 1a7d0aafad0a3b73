#include "auth/roles.h"

#define VIEWER      ROLE_BIT(USER_VIEWER)
#define PINNER      ROLE_BIT(USER_PINNER)
#define OWNER_ADMIN ROLE_BIT(USER_OWNER_ADMIN)
#define BILLING     ROLE_BIT(USER_BILLING)
#define AUDITOR     ROLE_BIT(USER_AUDITOR)
#define OPERATOR    ROLE_BIT(USER_OPERATOR)
#define TENANTS     (VIEWER | PINNER | OWNER_ADMIN | BILLING | AUDITOR)

#define MUTATES   .mutates = true
#define WIDE      .service_wide = true
#define SENSITIVE .sensitive = true

static const struct {
	struct action_info info;
	unsigned roles; /* besides admin */
	uint8_t scope;  /* a key scope that allows it without a role */
	bool everybody;
} actions[ACTION_COUNT] = {
	[ACTION_PUBLIC] = { { "public" }, .everybody = true },
	[ACTION_SIGN_IN] = { { "sign-in" }, .everybody = true },
	[ACTION_SELF_READ] = { { "self:read" }, .everybody = true },
	[ACTION_SELF_WRITE] = { { "self:write", MUTATES }, .everybody = true },
	[ACTION_TOTP_WRITE] = { { "totp:write", MUTATES, SENSITIVE }, .everybody = true },
	[ACTION_STATUS_READ] = { { "status:read" }, TENANTS | OPERATOR },
	[ACTION_USAGE_READ] = { { "usage:read" }, TENANTS | OPERATOR },
	[ACTION_PINS_READ] = { { "pins:read" }, VIEWER | PINNER | OWNER_ADMIN },
	[ACTION_PINS_WRITE] = { { "pins:write", MUTATES }, PINNER | OWNER_ADMIN },
	[ACTION_PINS_DELETE] = { { "pins:delete", MUTATES }, PINNER | OWNER_ADMIN },
	[ACTION_KEYS_READ] = { { "keys:read" }, OWNER_ADMIN | AUDITOR },
	[ACTION_KEYS_WRITE] = { { "keys:write", MUTATES, SENSITIVE }, OWNER_ADMIN },
	[ACTION_MEMBERS_READ] = { { "members:read" }, OWNER_ADMIN | AUDITOR },
	[ACTION_MEMBERS_WRITE] = { { "members:write", MUTATES, SENSITIVE }, OWNER_ADMIN },
	[ACTION_BILLING_READ] = { { "billing:read" }, OWNER_ADMIN | BILLING },
	[ACTION_BILLING_WRITE] = { { "billing:write", MUTATES, SENSITIVE }, BILLING },
	[ACTION_POLICY_READ] = { { "policy:read" }, OWNER_ADMIN | AUDITOR },
	[ACTION_POLICY_WRITE] = { { "policy:write", MUTATES, WIDE, SENSITIVE } },
	[ACTION_AUDIT_READ] = { { "audit:read" }, OWNER_ADMIN | AUDITOR },
	[ACTION_AUDIT_VERIFY] = { { "audit:verify", WIDE }, AUDITOR },
	[ACTION_AUDIT_ERASE] = { { "audit:erase", MUTATES, WIDE, SENSITIVE } },
	[ACTION_AUTH_CHECK] = { { "auth:check", WIDE }, OPERATOR },
	[ACTION_METRICS_READ] = { { "metrics:read", WIDE }, OPERATOR, SCOPE_METRICS },
	[ACTION_CLUSTER_READ] = { { "cluster:read", WIDE }, OPERATOR },
	[ACTION_CLUSTER_WRITE] = { { "cluster:write", MUTATES, WIDE }, OPERATOR },
	[ACTION_OWNERS_READ] = { { "owners:read", WIDE }, OPERATOR | AUDITOR },
	[ACTION_OWNERS_WRITE] = { { "owners:write", MUTATES, WIDE, SENSITIVE } },
	[ACTION_STORE_READ] = { { "store:read", MUTATES, WIDE, SENSITIVE } },
	[ACTION_STORE_WRITE] = { { "store:write", MUTATES, WIDE, SENSITIVE } },
	[ACTION_WEBHOOKS_READ] = { { "webhooks:read" }, OWNER_ADMIN },
	[ACTION_WEBHOOKS_WRITE] = { { "webhooks:write", MUTATES, SENSITIVE }, OWNER_ADMIN },
	[ACTION_WORKER_CALL] = { { "worker:call", WIDE }, 0, SCOPE_WORKER },
	[ACTION_GATEWAY_WRITE] = { { "gateway:write", MUTATES }, OWNER_ADMIN },
	[ACTION_CONTACT_WRITE] = { { "contact:write", MUTATES, SENSITIVE }, OWNER_ADMIN },
};

static const char *const role_names[USER_ROLES] = {
	"viewer", "pinner", "owner-admin", "billing", "auditor", "operator", "admin",
};

const struct action_info *action_info(enum action action)
{
	return &actions[action].info;
}

bool action_parse(struct slice name, enum action *out)
{
	for (enum action action = 0; action < ACTION_COUNT; action++) {
		if (!action_is_public(action) && slice_eq_str(name, actions[action].info.name)) {
			*out = action;
			return true;
		}
	}
	return false;
}

const char *action_scope_name(enum action action)
{
	if (actions[action].everybody)
		return action_is_public(action) ? "none" : "any";
	if (actions[action].scope)
		return key_scope_name(actions[action].scope);
	for (unsigned scope = SCOPE_READ; scope < SCOPE_ADMIN; scope <<= 1)
		if (grants_allow(grants_of_key(scope), action))
			return key_scope_name(scope);
	return key_scope_name(SCOPE_ADMIN);
}

const char *user_role_name(enum user_role role)
{
	return role_names[role];
}

bool user_role_parse(struct slice name, enum user_role *out)
{
	for (enum user_role role = 0; role < USER_ROLES; role++) {
		if (slice_eq_str(name, role_names[role])) {
			*out = role;
			return true;
		}
	}
	return false;
}

struct slice_list user_role_names(unsigned roles, struct arena *mem)
{
	struct slice_list names = { arena_new_array(mem, struct slice, USER_ROLES), 0 };

	for (enum user_role role = 0; role < USER_ROLES; role++)
		if (roles & ROLE_BIT(role))
			names.at[names.n++] = slice_str(role_names[role]);
	return names;
}

const char *grants_allow(struct grants grants, enum action action)
{
	unsigned held = grants.everywhere;

	if (actions[action].everybody)
		return "any";
	if (!actions[action].info.service_wide)
		held |= grants.here & ~ROLES_SERVICE_WIDE;
	held &= actions[action].roles | ROLE_BIT(USER_ADMIN);
	if (held && action != ACTION_WORKER_CALL)
		return role_names[__builtin_ctz(held)];
	return grants.scopes & actions[action].scope ? key_scope_name(actions[action].scope) : NULL;
}

const char *auth_method_name(enum auth_method method)
{
	static const char *const names[AUTH_METHODS] = { "anonymous", "key", "oidc", "wallet",
							 "certificate" };

	return names[method];
}

struct grants grants_of_key(unsigned scopes)
{
	return (struct grants){
		.here = scopes & SCOPE_WRITE  ? PINNER
			: scopes & SCOPE_READ ? VIEWER
					      : 0,
		.everywhere = scopes & SCOPE_ADMIN ? ROLE_BIT(USER_ADMIN) : 0,
		.scopes = (uint8_t)scopes,
	};
}
