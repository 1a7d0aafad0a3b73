/* Signing in, and /v1/sessions. */
#include "model/time_text.h"
#include "role/api/console/console.h"
#include "role/api/settings.h"
#include "service/access/members.h"
#include "service/access/oidc.h"
#include "service/access/revocations.h"
#include "service/access/second_factor.h"
#include "service/access/sessions.h"
#include "service/access/wallet.h"

bool v1_auth_methods(struct call *c, struct err *err UNUSED)
{
	const struct access *access = c->api->options.access;
	struct json_writer w = reply_writer(c);
	size_t n;
	const struct issuer *issuers = oidc_issuers(access->options.oidc, &n);

	json_begin_object(&w);
	json_key_bool(&w, "wallet", wallet_enabled(access));
	json_key(&w, "issuers");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++) {
		json_begin_object(&w);
		json_key_cstr(&w, "name", issuers[i].name);
		json_key_cstr(&w, "issuer", issuers[i].url);
		json_key_cstr(&w, "audience", issuers[i].audience);
		json_key_str_if(&w, "client_id", slice_str(issuers[i].client_id));
		json_key_cstr(&w, "scope", issuers[i].scope);
		json_key_strings(&w, "step_up", issuers[i].step_up);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

static void write_session(struct json_writer *w, const struct session *session, const char *token)
{
	const struct principal *who = &session->who;

	json_begin_object(w);
	json_key_cstr(w, "id", who->session_id);
	json_key_cstr(w, "subject", who->subject);
	json_key_cstr(w, "owner", who->owner);
	json_key_cstr(w, "method", auth_method_name(who->method));
	json_key_bool(w, "second_factor", who->mfa_at > 0);
	json_key_time(w, "created", session->created_at);
	json_key_time(w, "expires", who->expires_at);
	if (token)
		json_key_cstr(w, "token", token);
	json_end_object(w);
}

/* Updates c->who.mfa_at.  *go false: replied to. */
static bool check_second_factor(struct call *c, struct slice code, bool *go, struct err *err)
{
	enum code_result result;

	*go = false;
	if (!second_factor_check(c->api->options.access, slice_str(c->who.subject), code, &result,
				 err))
		return false;
	if (result == CODE_LOCKED)
		return reply_denied(c, VERDICT_STEP_UP,
				    "too many wrong codes; try again in five minutes");
	if (result == CODE_WRONG)
		return reply_denied(c, VERDICT_STEP_UP,
				    code.len > 0 ? "the code is wrong or was used before"
						 : "a TOTP or recovery code is required");
	if (c->who.needs_mfa && c->who.mfa_at == 0)
		return reply_denied(c, VERDICT_STEP_UP,
				    "the token's acr and amr claims show no second factor");
	if (result == CODE_ACCEPTED)
		c->who.mfa_at = clock_wall_us(c->api->options.clock);
	*go = true;
	return true;
}

static bool start_session(struct call *c, const struct session_origin *origin, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct session session;
	const char *token;

	if (!sessions_create(c->api->options.access, &c->who, origin, c->mem, &session, &token,
			     err))
		return false;
	c->owner = slice_str(c->who.owner);
	c->target = arena_printf(c->mem, "session %s", session.who.session_id);
	reply_when_durable(c, store_mark(c->api->options.store));
	reply_no_store(c);
	if (console_is_caller(c)) {
		console_set_cookie(c, token, session.who.expires_at);
		token = NULL; /* scripts must not see it */
	}
	write_session(&w, &session, token);
	return reply_json(c, 201);
}

bool v1_create_session(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { "code", JSON_STR } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct slice code = { 0 };
	struct session_origin origin;
	bool go, replaces = console_is_caller(c) && !http_header_get(c->req, "Authorization");

	if (!body_fields(c, fields, ARRAY_LEN(fields), &code, &doc))
		return true;
	if (!call_origin(c, &origin, err) || !check_second_factor(c, code, &go, err))
		return false;
	/* The new cookie overwrites the one that authenticated this call. */
	return !go || ((!replaces || sessions_replace(c->api->options.access, &c->who, err)) &&
		       start_session(c, &origin, err));
}

/* ---- one-time links --------------------------------------------------------------------- */

bool v1_create_link(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const char *token;
	struct session_origin origin;
	int64_t expires_at;

	if (!call_origin(c, &origin, err) ||
	    !session_link_create(c->api->options.access, &c->who, &origin, c->mem, &token,
				 &expires_at, err))
		return false;
	c->owner = slice_str(c->who.owner);
	c->target = "sign-in link";
	reply_when_durable(c, store_mark(c->api->options.store));
	reply_no_store(c);
	json_begin_object(&w);
	json_key_cstr(&w, "token", token);
	json_key_time(&w, "expires", expires_at);
	json_end_object(&w);
	return reply_json(c, 201);
}

/* The link is used up last, so that a missing or mistyped code does not waste it. */
bool v1_redeem_link(struct call *c, struct err *err)
{
	struct input {
		struct slice token, code;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "token", JSON_STR, .required = true, .offset = offsetof(struct input, token) },
		{ "code", JSON_STR, .offset = offsetof(struct input, code) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct access *access = c->api->options.access;
	struct authentication auth;
	struct session_origin origin;
	bool go, first;

	if (!body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (!session_link_verify(access, in.token, c->mem, &auth, &origin, err))
		return false;
	if (auth.refused)
		return reply_unauthenticated(c, auth.refused);
	c->who = auth.who;
	if (!check_second_factor(c, in.code, &go, err) ||
	    (go && !call_authorize(c, ACTION_SELF_WRITE, slice_str(c->who.owner), &go, err)))
		return false;
	if (!go)
		return true;
	if (!session_link_consume(access, in.token, c->mem, &first, err))
		return false;
	return first ? start_session(c, &origin, err)
		     : reply_unauthenticated(c, "the sign-in link was used before");
}

/* ---- wallets ---------------------------------------------------------------------------- */

static bool reply_no_wallets(struct call *c)
{
	return reply_error(
		c, API_NOT_FOUND,
		"sign-in with wallets is not enabled; set auth.wallet.url on the server");
}

bool v1_auth_challenge(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { "did", JSON_STR } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = reply_writer(c);
	struct sign_in_message message = { 0 };
	struct slice did = { 0 };

	if (!wallet_enabled(c->api->options.access))
		return reply_no_wallets(c);
	if (!body_fields(c, fields, ARRAY_LEN(fields), &did, &doc))
		return true;
	if (did.ptr && !did_parse(did, c->mem, &message.did, err))
		return false;
	wallet_challenge(c->api->options.access, c->mem, &message);
	reply_no_store(c);
	json_begin_object(&w);
	json_key_str(&w, "nonce", message.nonce);
	json_key_time(&w, "expires", message.expires_at);
	if (did.ptr)
		json_key_cstr(&w, "message", sign_in_message_text(&message, c->mem));
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool read_signature(struct slice text, struct arena *mem, struct slice *out)
{
	uint8_t *bytes = arena_alloc(mem, text.len / 2 + 1);

	if (text.len > 2 && slice_starts_with(text, "0x") &&
	    hex_parse(SLICE_OF(text.ptr + 2, text.len - 2), bytes, text.len / 2 - 1)) {
		*out = SLICE_OF(bytes, text.len / 2 - 1);
		return true;
	}
	return base64url_parse(text, mem, out);
}

static bool sign_in(struct call *c, const struct wallet_proof *proof, struct slice code,
		    struct err *err)
{
	struct access *access = c->api->options.access;
	struct session_origin origin;
	struct authentication auth;
	bool go;

	if (!wallet_verify(access, proof, c->mem, &auth, err))
		return false;
	if (auth.refused)
		return reply_unauthenticated(c, auth.refused);
	c->who = auth.who;
	if (!check_second_factor(c, code, &go, err))
		return false;
	if (!go)
		return true;
	if (!call_authorize(c, ACTION_SELF_WRITE, slice_str(c->who.owner), &go, err) ||
	    (go && !wallet_commit(access, proof, c->mem, &auth, err)))
		return false;
	if (!go)
		return true;
	if (auth.refused)
		return reply_unauthenticated(c, auth.refused);
	return call_origin(c, &origin, err) && start_session(c, &origin, err);
}

bool v1_auth_login(struct call *c, struct err *err)
{
	struct input {
		struct slice message, signature, owner, code;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "message", JSON_STR, .required = true,
		  .offset = offsetof(struct input, message) },
		{ "signature", JSON_STR, .required = true,
		  .offset = offsetof(struct input, signature) },
		{ "owner", JSON_STR, .offset = offsetof(struct input, owner) },
		{ "code", JSON_STR, .offset = offsetof(struct input, code) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct wallet_proof proof;

	if (!wallet_enabled(c->api->options.access))
		return reply_no_wallets(c);
	if (!body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	proof = (struct wallet_proof){ .text = in.message, .owner = in.owner };
	if (in.owner.ptr && !owner_valid(in.owner))
		return reply_error(c, API_INVALID, "owner is not a valid name of an owner");
	if (!read_signature(in.signature, c->mem, &proof.signature))
		return reply_error(c, API_INVALID,
				   "signature must be 0x and hex digits, or base64url");
	return sign_in_message_parse(in.message, c->mem, &proof.message, err) &&
	       sign_in(c, &proof, in.code, err);
}

/* ---- listing and revoking --------------------------------------------------------------- */

/* *out is NULL if the caller may act on the sessions of all members, else its own subject. */
static bool reach(struct call *c, enum action action, struct decision *decision, const char **out,
		  struct err *err)
{
	const struct access_request request = { action, c->owner, c->address };

	if (!access_authorize(c->api->options.access, &c->who, &request, c->mem, decision, err))
		return false;
	call_note_grants(c, c->owner, decision->grants);
	*out = decision->verdict == VERDICT_GRANTED ? NULL : c->who.subject;
	return true;
}

bool v1_list_sessions(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct session *sessions;
	const char *subject;
	struct query q;
	size_t n;
	bool go = true;

	if (!page_read(c, &q))
		return true;
	if (!slice_eq_str(c->owner, c->who.owner) &&
	    !call_authorize(c, ACTION_MEMBERS_READ, c->owner, &go, err))
		return false;
	if (!go)
		return true;
	if (!reach(c, ACTION_MEMBERS_READ, &(struct decision){ 0 }, &subject, err) ||
	    !sessions_list(c->api->options.access, c->owner, q.cursor, (size_t)q.limit, c->mem,
			   &sessions, &n, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "sessions");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++)
		if (!sessions[i].ended &&
		    (!subject || strcmp(subject, sessions[i].who.subject) == 0))
			write_session(&w, &sessions[i], NULL);
	json_end_array(&w);
	if (n == (size_t)q.limit)
		json_key_cstr(&w, "next", sessions[n - 1].who.session_id);
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_revoke_session(struct call *c, struct err *err)
{
	bool current = slice_eq_str(c->params[0], "current"), found;
	struct slice id = current ? slice_str(c->who.session_id) : c->params[0];
	struct decision decision;
	const char *subject;

	if (current)
		c->owner = slice_str(c->who.owner);
	if (!reach(c, ACTION_MEMBERS_WRITE, &decision, &subject, err) ||
	    !sessions_revoke(c->api->options.access, c->owner, id, subject, &found, err))
		return false;
	if (!found && decision.verdict == VERDICT_STEP_UP) /* it may be another member's */
		return reply_denied(c, decision.verdict, decision.why);
	if (!found)
		return reply_missing(c, "session");
	if (current && console_is_caller(c))
		console_set_cookie(c, "", 0);
	c->target = arena_printf(c->mem, "session %.*s", SLICE_FMT(id));
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}

bool v1_revoke_tokens(struct call *c, struct err *err)
{
	struct input {
		struct slice subject, before;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "subject", JSON_STR, .required = true,
		  .offset = offsetof(struct input, subject) },
		{ "before", JSON_STR, .offset = offsetof(struct input, before) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	int64_t before = clock_wall_us(c->api->options.clock);
	struct json_writer w = reply_writer(c);
	char text[TIME_TEXT_MAX];

	if (!body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (in.before.ptr && !time_text_parse(in.before, &before, err))
		return err_wrap(err, "before");
	if (!subject_parse(in.subject, c->mem, &in.subject, err) ||
	    !call_affects_subject(c, in.subject, err) ||
	    !revocations_add(c->api->options.access, in.subject, &before, err))
		return false;
	time_text_us(before, text);
	c->target = arena_printf(c->mem, "tokens of %.*s before %s", SLICE_FMT(in.subject), text);
	reply_when_durable(c, store_mark(c->api->options.store));
	json_begin_object(&w);
	json_key_str(&w, "subject", in.subject);
	json_key_cstr(&w, "before", text);
	json_end_object(&w);
	return reply_json(c, 200);
}
