#include "role/auth/auth_wire.h"

#include <stdio.h>

#include "grpc/wire.h"
#include "model/excerpt.h"

#define NEW_MESSAGE(name, mem) grpc_new_message(&pinfold__v1__##name##__descriptor, mem)

static char **texts_of(struct slice_list list, size_t *n, struct arena *mem)
{
	char **texts = arena_new_array(mem, char *, list.n);

	for (size_t i = 0; i < list.n; i++)
		texts[i] = grpc_text(list.at[i], mem);
	*n = list.n;
	return texts;
}

static Pinfold__V1__Roles *wire_roles(struct grants grants, struct arena *mem)
{
	Pinfold__V1__Roles *m = NEW_MESSAGE(roles, mem);

	m->for_owner = texts_of(user_role_names(grants.here, mem), &m->n_for_owner, mem);
	m->for_all_owners =
		texts_of(user_role_names(grants.everywhere, mem), &m->n_for_all_owners, mem);
	return m;
}

static Pinfold__V1__Principal *wire_principal(const struct principal *who, struct arena *mem)
{
	Pinfold__V1__Principal *m = NEW_MESSAGE(principal, mem);

	m->subject = grpc_text(slice_str(who->subject), mem);
	m->owner = grpc_text(slice_str(who->owner), mem);
	m->method = grpc_cstr(auth_method_name(who->method));
	m->roles = wire_roles(who->grants, mem);
	m->key_id = grpc_text(slice_str(who->key_id), mem);
	m->key_scopes = who->grants.scopes;
	m->session_id = grpc_text(slice_str(who->session_id), mem);
	m->needs_second_factor = who->needs_mfa;
	m->second_factor_at = who->mfa_at;
	m->expires_at = who->expires_at;
	return m;
}

Pinfold__V1__ValidateTokenResponse *wire_authentication(const struct authentication *auth,
							struct arena *mem)
{
	Pinfold__V1__ValidateTokenResponse *m = NEW_MESSAGE(validate_token_response, mem);

	m->valid = !auth->refused;
	if (auth->refused)
		m->reason = grpc_cstr(auth->refused);
	else
		m->principal = wire_principal(&auth->who, mem);
	return m;
}

static Pinfold__V1__PinAttributes *wire_pin(const struct pin_attributes *pin, struct arena *mem)
{
	Pinfold__V1__PinAttributes *m = NEW_MESSAGE(pin_attributes, mem);

	m->cid = grpc_bytes(pin->cid);
	m->name = grpc_text(pin->name, mem);
	m->tags = texts_of(pin->tags, &m->n_tags, mem);
	m->zones = texts_of(pin->zones, &m->n_zones, mem);
	m->replicas = pin->replicas;
	m->ttl_us = pin->ttl_us;
	m->priority = pin->priority;
	return m;
}

Pinfold__V1__CheckPermissionRequest *wire_access_request(const struct principal *who,
							 const struct access_request *request,
							 struct arena *mem)
{
	Pinfold__V1__CheckPermissionRequest *m = NEW_MESSAGE(check_permission_request, mem);

	m->principal = wire_principal(who, mem);
	m->action = grpc_cstr(action_info(request->action)->name);
	if (!slice_eq(request->owner, ALL_OWNERS))
		m->owner = grpc_text(request->owner, mem);
	m->address = arena_printf(mem, "%s", ip_text(&request->address).text);
	if (request->pin)
		m->pin = wire_pin(request->pin, mem);
	return m;
}

Pinfold__V1__CheckPermissionResponse *wire_decision(const struct decision *decision,
						    struct arena *mem)
{
	Pinfold__V1__CheckPermissionResponse *m = NEW_MESSAGE(check_permission_response, mem);

	m->allowed = decision->verdict == VERDICT_GRANTED;
	m->step_up = decision->verdict == VERDICT_STEP_UP;
	m->reason = grpc_cstr(decision->why);
	m->roles = wire_roles(decision->grants, mem);
	return m;
}

/* ---- reading ---------------------------------------------------------------------------- */

static bool read_role_list(char *const *names, size_t n, unsigned *out, struct err *err)
{
	enum user_role role;

	for (size_t i = 0; i < n; i++) {
		if (!user_role_parse(slice_str(names[i]), &role))
			return err_set(err, ERR_INVALID, "unknown role \"%s\"",
				       excerpt(slice_str(names[i])).text);
		*out |= ROLE_BIT(role);
	}
	return true;
}

static bool read_roles(const Pinfold__V1__Roles *m, struct grants *out, struct err *err)
{
	return !m ||
	       (read_role_list(m->for_owner, m->n_for_owner, &out->here, err) &&
		read_role_list(m->for_all_owners, m->n_for_all_owners, &out->everywhere, err));
}

static bool read_principal(const Pinfold__V1__Principal *m, struct principal *out, struct err *err)
{
	if (!m || !owner_valid(slice_str(m->subject)) || !owner_valid(slice_str(m->owner)) ||
	    m->second_factor_at < 0)
		return err_set(err, ERR_INVALID,
			       "the caller identity (principal) in the Auth request has an invalid "
			       "subject, owner or timestamp");
	*out = (struct principal){ .grants.scopes = (uint8_t)m->key_scopes,
				   .needs_mfa = m->needs_second_factor,
				   .mfa_at = m->second_factor_at,
				   .expires_at = m->expires_at };
	while (strcmp(m->method, auth_method_name(out->method)) != 0)
		if (++out->method == AUTH_METHODS)
			return err_set(err, ERR_INVALID,
				       "method must be key, oidc, wallet or anonymous");
	snprintf(out->subject, sizeof(out->subject), "%s", m->subject);
	snprintf(out->owner, sizeof(out->owner), "%s", m->owner);
	snprintf(out->key_id, sizeof(out->key_id), "%s", m->key_id);
	snprintf(out->session_id, sizeof(out->session_id), "%s", m->session_id);
	return read_roles(m->roles, &out->grants, err);
}

bool wire_read_authentication(const Pinfold__V1__ValidateTokenResponse *message,
			      struct authentication *out, struct err *err)
{
	*out = (struct authentication){ .refused = message->valid ? NULL : message->reason };
	return !message->valid || read_principal(message->principal, &out->who, err);
}

static struct slice_list list_of(char *const *texts, size_t n, struct arena *mem)
{
	struct slice_list list = { arena_new_array(mem, struct slice, n), n };

	for (size_t i = 0; i < n; i++)
		list.at[i] = slice_str(texts[i]);
	return list;
}

static const struct pin_attributes *read_pin(const Pinfold__V1__PinAttributes *m, struct arena *mem)
{
	struct pin_attributes *pin = arena_new_of(mem, struct pin_attributes);

	*pin = (struct pin_attributes){
		.cid = grpc_slice(m->cid),
		.name = slice_str(m->name),
		.tags = list_of(m->tags, m->n_tags, mem),
		.zones = list_of(m->zones, m->n_zones, mem),
		.replicas = m->replicas,
		.ttl_us = m->ttl_us,
		.priority = m->priority,
	};
	return pin;
}

bool wire_read_access_request(const Pinfold__V1__CheckPermissionRequest *message, struct arena *mem,
			      struct principal *who, struct access_request *out, struct err *err)
{
	*out = (struct access_request){
		.owner = *message->owner ? slice_str(message->owner) : ALL_OWNERS,
		.pin = message->pin ? read_pin(message->pin, mem) : NULL,
	};
	if (!action_parse(slice_str(message->action), &out->action))
		return err_set(err, ERR_INVALID, "unknown action \"%s\"",
			       excerpt(slice_str(message->action)).text);
	if (*message->owner && !owner_valid(out->owner))
		return err_set(err, ERR_INVALID, "owner is not a valid name of an owner");
	return (!*message->address || ip_parse(slice_str(message->address), &out->address, err)) &&
	       read_principal(message->principal, who, err);
}

bool wire_read_decision(const Pinfold__V1__CheckPermissionResponse *message, struct decision *out,
			struct err *err)
{
	out->verdict = message->allowed   ? VERDICT_GRANTED
		       : message->step_up ? VERDICT_STEP_UP
					  : VERDICT_DENIED;
	out->why = message->reason;
	return read_roles(message->roles, &out->grants, err);
}
