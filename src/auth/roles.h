/*
 * roles.h -- actions, the roles that allow them, and the authenticated caller.  Pure.
 *
 * Every route and RPC names one action.  A role is held for one owner or for all owners.  A
 * service-wide action concerns no single owner, so only roles held for all owners allow it.
 */
#pragma once

#include "auth/api_key.h"
#include "model/pin.h"

/* Idempotency rows store these numbers, so new actions go at the end. */
enum action {
	ACTION_PUBLIC,  /* needs no credentials and is not audited */
	ACTION_SIGN_IN, /* needs no credentials */
	ACTION_SELF_READ,
	ACTION_SELF_WRITE,
	ACTION_TOTP_WRITE,
	ACTION_STATUS_READ,
	ACTION_USAGE_READ,
	ACTION_PINS_READ,
	ACTION_PINS_WRITE,
	ACTION_PINS_DELETE,
	ACTION_KEYS_READ,
	ACTION_KEYS_WRITE,
	ACTION_MEMBERS_READ,
	ACTION_MEMBERS_WRITE,
	ACTION_BILLING_READ,
	ACTION_BILLING_WRITE,
	ACTION_POLICY_READ,
	ACTION_POLICY_WRITE,
	ACTION_AUDIT_READ,
	ACTION_AUDIT_VERIFY,
	ACTION_AUDIT_ERASE,
	ACTION_AUTH_CHECK,
	ACTION_METRICS_READ,
	ACTION_CLUSTER_READ,
	ACTION_CLUSTER_WRITE,
	ACTION_OWNERS_READ,
	ACTION_OWNERS_WRITE,
	ACTION_STORE_READ,
	ACTION_STORE_WRITE,
	ACTION_WEBHOOKS_READ,
	ACTION_WEBHOOKS_WRITE,
	ACTION_WORKER_CALL, /* only the key scope `worker` and client certificates allow it */
	ACTION_GATEWAY_WRITE,
	ACTION_CONTACT_WRITE,
	ACTION_COUNT
};

struct action_info {
	const char *name; /* "pins:read" */
	bool mutates;     /* audited as a change: the reply waits for the record */
	bool service_wide;
	bool sensitive; /* needs a recent second factor from callers who have one */
};

/* Static storage. */
const struct action_info *action_info(enum action action);
/* Only actions that need credentials have a name that parses. */
bool action_parse(struct slice name, enum action *out) MUST_CHECK;

static inline bool action_is_public(enum action action)
{
	return action == ACTION_PUBLIC || action == ACTION_SIGN_IN;
}

/* The least API key scope that allows an action; "none" if it is public, "any" if all do. */
const char *action_scope_name(enum action action);

enum user_role {
	USER_VIEWER,
	USER_PINNER,
	USER_OWNER_ADMIN,
	USER_BILLING,
	USER_AUDITOR,
	USER_OPERATOR,
	USER_ADMIN,
	USER_ROLES
};

/* Sets of roles are bit masks. */
#define ROLE_BIT(role)     (1U << (role))
#define ROLES_SERVICE_WIDE (ROLE_BIT(USER_OPERATOR) | ROLE_BIT(USER_ADMIN))
#define ROLE_NAMES         "viewer, pinner, owner-admin, billing, auditor, operator or admin"

/* "owner-admin"; static storage. */
const char *user_role_name(enum user_role role);
bool user_role_parse(struct slice name, enum user_role *out) MUST_CHECK;

/* The names of a set of roles. */
struct slice_list user_role_names(unsigned roles, struct arena *mem);

struct grants {
	unsigned here;       /* roles for the owner in question */
	unsigned everywhere; /* roles for all owners */
	uint8_t scopes;      /* of the API key, if there is one */
};

/* The name of a role or key scope that allows the action, or NULL if none does. */
const char *grants_allow(struct grants grants, enum action action);

enum auth_method {
	AUTH_ANONYMOUS,
	AUTH_KEY,
	AUTH_OIDC,
	AUTH_WALLET,
	AUTH_CERTIFICATE,
	AUTH_METHODS
};

/* "key"; static storage. */
const char *auth_method_name(enum auth_method method);

#define SUBJECT_MAX    OWNER_MAX
#define SESSION_ID_LEN 16

struct principal {
	char subject[SUBJECT_MAX + 1];   /* "key:ID", "oidc:ISSUER:CLAIM", a DID, or "anonymous" */
	char owner[OWNER_MAX + 1];       /* acted for unless the request names another */
	char key_id[API_KEY_ID_LEN + 1]; /* empty without an API key */
	char session_id[SESSION_ID_LEN + 1]; /* empty without a session */
	enum auth_method method;             /* of a session: how the caller signed in */
	struct grants grants;                /* from the credential itself, for `owner` */
	bool needs_mfa;                      /* the issuer is configured for step-up */
	int64_t mfa_at;                      /* us; when a second factor was last shown, or 0 */
	int64_t expires_at;                  /* us; 0: unknown or never */
	int64_t issued_at; /* us; of an access token, or 0.  An auth server does not report it */
};

/* What an API key with `scopes` holds for its owner. */
struct grants grants_of_key(unsigned scopes);
