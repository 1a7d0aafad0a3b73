/* /v1/auth/whoami and /v1/auth/check: who the caller is, and what it may do. */
#include "model/excerpt.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_members.h"
#include "service/access/second_factor.h"
#include "service/pins/gate.h"
#include "service/pins/pin_ask.h"

#define MEMBERSHIPS_SHOWN 1000

static void write_actions(struct json_writer *w, struct grants grants)
{
	json_key(w, "actions");
	json_begin_array(w);
	for (enum action action = 0; action < ACTION_COUNT; action++)
		if (!action_is_public(action) && grants_allow(grants, action))
			json_cstr(w, action_info(action)->name);
	json_end_array(w);
}

bool v1_whoami(struct call *c, struct err *err)
{
	struct access *access = c->api->options.access;
	struct slice subject = slice_str(c->who.subject);
	struct json_writer w = reply_writer(c);
	struct membership_page memberships;
	struct grants grants;
	bool totp;

	if (!access_grants(access, &c->who, c->owner, &grants, err) ||
	    !members_of_subject(access, subject, SLICE_LIT(""), MEMBERSHIPS_SHOWN, c->mem,
				&memberships, err) ||
	    !second_factor_enabled(access, subject, &totp, err))
		return false;
	json_begin_object(&w);
	json_key_str(&w, "subject", subject);
	json_key_cstr(&w, "method", auth_method_name(c->who.method));
	json_key_str(&w, "owner", c->owner);
	json_key_strings(&w, "roles", user_role_names(grants.here, c->mem));
	json_key_strings(&w, "roles_for_all_owners", user_role_names(grants.everywhere, c->mem));
	write_actions(&w, grants);
	json_key(&w, "memberships");
	json_begin_array(&w);
	for (size_t i = 0; i < memberships.n; i++)
		v1_write_membership(&w, &memberships.at[i], c->mem);
	json_end_array(&w);
	json_key_bool(&w, "totp", totp);
	json_key_str_if(&w, "session", slice_str(c->who.session_id));
	json_key_time_if(&w, "expires", c->who.expires_at);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* Decides about a new pin with the owner's defaults, as the gate would. */
static bool authorize_pin(struct call *c, const json_t *json, enum action action,
			  struct decision *out, struct err *err)
{
	const struct pins_options *defaults = pins_options_of(c->api->options.pins);
	int64_t now = clock_wall_us(c->api->options.clock);
	bool has_cid = json_object_get(json, "cid") != NULL;
	struct pin_ask_context context = { .rf_min = defaults->rf_min,
					   .rf_max = defaults->rf_max,
					   .from_us = now,
					   .now_us = now };
	struct pin_ask ask, checked;
	struct revision_change change;

	if (!v1_read_pin(json, has_cid ? V1_PIN_CREATE : V1_PIN_PATCH, c->mem, &ask, err) ||
	    !pin_ask_check(&ask, has_cid, c->mem, &checked, err) ||
	    !pins_owner(c->api->options.pins, c->owner, c->mem, &context.owner, err) ||
	    !pin_ask_apply(&checked, NULL, &context, c->mem, &change, err))
		return false;
	for (;; change.values.rf_max--) {
		const struct pin_attributes pin = gate_attributes(
			has_cid ? checked.cid : (struct slice){ 0 }, &change.values, now);
		const struct access_request request = { action, c->owner, c->address, &pin };

		if (!access_authorize(c->api->options.access, &c->who, &request, c->mem, out, err))
			return false;
		if (out->verdict != VERDICT_DENIED ||
		    !gate_may_lower_copies(&checked, true, &change.values))
			return true;
	}
}

static const char *explain(const struct decision *decision, enum action action, struct arena *mem)
{
	if (decision->verdict != VERDICT_GRANTED)
		return decision->why;
	if (strcmp(decision->why, "any") == 0)
		return "every authenticated caller may do this, and no rule denies it";
	return arena_printf(mem, "%s allows %s, and no rule denies it", decision->why,
			    action_info(action)->name);
}

bool v1_auth_check(struct call *c, struct err *err)
{
	struct input {
		struct slice action;
		const json_t *pin;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "action", JSON_STR, .required = true, .offset = offsetof(struct input, action) },
		{ "pin", JSON_MAP, .offset = offsetof(struct input, pin) },
	};
	struct access_request request = { .owner = c->owner, .address = c->address };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = reply_writer(c);
	struct decision decision;

	if (!body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (!action_parse(in.action, &request.action))
		return reply_error(c, API_INVALID,
				   arena_printf(c->mem,
						"unknown action \"%s\"; expected one such as "
						"pins:read, pins:write or keys:write",
						excerpt(in.action).text));
	if (!access_authorize(c->api->options.access, &c->who, &request, c->mem, &decision, err))
		return false;
	if (in.pin && decision.verdict == VERDICT_GRANTED &&
	    (decision.grants.here || decision.grants.everywhere) &&
	    !authorize_pin(c, in.pin, request.action, &decision, err))
		return false;
	json_begin_object(&w);
	json_key_bool(&w, "allowed", decision.verdict == VERDICT_GRANTED);
	json_key_bool(&w, "step_up", decision.verdict == VERDICT_STEP_UP);
	json_key_cstr(&w, "reason", explain(&decision, request.action, c->mem));
	json_end_object(&w);
	return reply_json(c, 200);
}
