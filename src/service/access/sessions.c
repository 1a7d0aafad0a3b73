#include "service/access/sessions.h"

#include <assert.h>
#include <stdio.h>

#include "auth/jwt.h"
#include "service/access/link_keys.h"
#include "service/access/revocations.h"

#define LINK_US (300 * US_PER_S)

struct stored_session {
	struct session session;
	struct digest hash;
};

static struct doc_name session_name(struct slice owner, struct slice id)
{
	return (struct doc_name){ DOCUMENT_SESSION, owner, id };
}

static bool is_id(struct slice text)
{
	uint8_t bytes[SESSION_ID_LEN / 2];

	return hex_parse(text, bytes, sizeof(bytes));
}

bool session_token_parse(struct slice text, struct arena *mem, struct session_token *out)
{
	size_t prefix = strlen(SESSION_PREFIX);
	struct slice rest;

	if (!slice_starts_with(text, SESSION_PREFIX))
		return false;
	rest = SLICE_OF(text.ptr + prefix, text.len - prefix);
	if (!base64url_parse(slice_cut(&rest, '.'), mem, &out->owner))
		return false;
	out->id = slice_cut(&rest, '.');
	out->secret = rest;
	return owner_valid(out->owner) && is_id(out->id) && rest.len == (size_t)2 * DIGEST_LEN;
}

static json_t *encode_session(const struct session *session, const char *hash)
{
	const struct principal *who = &session->who;

	return json_pack("{ss ss ss ss ss si si si si sb sI sI sI ss sI sI sI}", "id",
			 who->session_id, "hash", hash, "subject", who->subject, "owner",
			 who->owner, "key_id", who->key_id, "method", (int)who->method, "roles",
			 (int)who->grants.here, "global_roles", (int)who->grants.everywhere,
			 "scopes", (int)who->grants.scopes, "needs_mfa", (int)who->needs_mfa,
			 "mfa_at", (json_int_t)who->mfa_at, "created_at",
			 (json_int_t)session->created_at, "expires_at", (json_int_t)who->expires_at,
			 "parent", session->origin.parent, "issued_at",
			 (json_int_t)session->origin.issued_at, "key_rotation",
			 (json_int_t)session->origin.key.rotation, "key_secret",
			 (json_int_t)session->origin.key.secret);
}

static void copy_text(const json_t *body, const char *name, char *out, size_t size)
{
	const char *text = json_string_value(json_object_get(body, name));

	snprintf(out, size, "%s", text ? text : "");
}

static int64_t number(const json_t *body, const char *name)
{
	return json_integer_value(json_object_get(body, name));
}

static bool read_session(const json_t *body, struct stored_session *out, struct err *err)
{
	struct principal *who = &out->session.who;
	int64_t method = number(body, "method");

	if (method <= AUTH_ANONYMOUS || method >= AUTH_METHODS ||
	    !hex_parse(json_slice(json_object_get(body, "hash")), out->hash.bytes, DIGEST_LEN))
		return err_set(err, ERR_CORRUPT, "a stored session is malformed");
	*who = (struct principal){
		.method = (enum auth_method)method,
		.grants = { (unsigned)number(body, "roles"), (unsigned)number(body, "global_roles"),
			    (uint8_t)number(body, "scopes") },
		.needs_mfa = json_is_true(json_object_get(body, "needs_mfa")),
		.mfa_at = number(body, "mfa_at"),
		.expires_at = number(body, "expires_at"),
	};
	copy_text(body, "id", who->session_id, sizeof(who->session_id));
	copy_text(body, "subject", who->subject, sizeof(who->subject));
	copy_text(body, "owner", who->owner, sizeof(who->owner));
	copy_text(body, "key_id", who->key_id, sizeof(who->key_id));
	out->session.created_at = number(body, "created_at");
	out->session.ended = json_is_true(json_object_get(body, "replaced"));
	out->session.origin = (struct session_origin){
		.key = { number(body, "key_rotation"), number(body, "key_secret") },
		.issued_at = number(body, json_object_get(body, "issued_at") ? "issued_at"
									     : "created_at"),
	};
	copy_text(body, "parent", out->session.origin.parent, sizeof(out->session.origin.parent));
	return true;
}

static bool decode_session(const json_t *body, struct arena *mem, const void **out, struct err *err)
{
	struct stored_session *stored = body ? arena_new_of(mem, struct stored_session) : NULL;

	*out = stored;
	return !body || read_session(body, stored, err);
}

/* Follows a session's parents to the sign-in, and checks that.  *depth counts the parents. */
static bool origin_holds(struct access *access, const struct session *session, int64_t grace_us,
			 bool *holds, unsigned *depth, struct err *err)
{
	const struct principal *who = &session->who;
	struct session_origin origin = session->origin;
	bool revoked;

	*holds = false;
	for (*depth = 0; *origin.parent; ++*depth) {
		CLEANUP(cached_release) struct cached *entry = NULL;

		if (!cache_document(access->cache, &access->docs,
				    session_name(slice_str(who->owner), slice_str(origin.parent)),
				    ACCESS_CACHE_US, decode_session, &entry, err))
			return false;
		if (!entry->value || *depth == SESSION_DEPTH_MAX)
			return true;
		origin = ((const struct stored_session *)entry->value)->session.origin;
	}
	if (!revocations_cover(access, who->subject, origin.issued_at, &revoked, err))
		return false;
	*holds = !revoked;
	return revoked || !*who->key_id ||
	       keys_stamp_holds(access->options.keys, slice_str(who->key_id), origin.key,
				origin.issued_at, grace_us, holds, err);
}

bool session_origin_of(struct access *access, const struct principal *who, struct slice credential,
		       struct session_origin *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(jwt_clear) struct jwt jwt = { 0 };
	unsigned depth;
	bool holds;

	*out = (struct session_origin){ .issued_at = clock_wall_us(access->options.clock) };
	memcpy(out->parent, who->session_id, sizeof(out->parent));
	if (*out->parent)
		return origin_holds(access, &(struct session){ *who, .origin = *out }, 0, &holds,
				    &depth, err) &&
		       (depth < SESSION_DEPTH_MAX ||
			err_set(err, ERR_INVALID,
				"at most %d sessions can descend from each other; sign in again",
				SESSION_DEPTH_MAX));
	if (who->method == AUTH_KEY)
		return keys_stamp(access->options.keys, credential, &out->key, err);
	if (who->method != AUTH_OIDC)
		return true;
	if (!jwt_parse(credential, mem, &jwt, err))
		return false;
	out->issued_at = jwt_issued_at(&jwt);
	return true;
}

bool sessions_create(struct access *access, const struct principal *who,
		     const struct session_origin *origin, struct arena *mem, struct session *out,
		     const char **token, struct err *err)
{
	const struct access_options *o = &access->options;
	const char *id = hex_random(o->rand, SESSION_ID_LEN / 2, mem);
	const char *secret = hex_random(o->rand, DIGEST_LEN, mem);
	const struct digest hash = digest_of(slice_str(secret));
	bool bounded = who->expires_at > 0 && (*who->session_id || who->method == AUTH_KEY);
	CLEANUP(json_decref) json_t *body = NULL;

	*out = (struct session){ *who, clock_wall_us(o->clock), *origin };
	memcpy(out->who.session_id, id, sizeof(out->who.session_id));
	if (!bounded || who->expires_at > out->created_at + o->session_us)
		out->who.expires_at = out->created_at + o->session_us;
	body = encode_session(out, hex_text(digest_slice(&hash), mem));
	*token = arena_printf(mem, SESSION_PREFIX "%s.%s.%s",
			      base64url_text(slice_str(who->owner), mem), id, secret);
	return documents_put(&access->docs, session_name(slice_str(who->owner), slice_str(id)),
			     body, out->who.expires_at + SESSION_GRACE_MAX_US, err);
}

bool sessions_verify(struct access *access, struct slice token, struct arena *mem,
		     struct authentication *out, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct stored_session *stored;
	struct session_token parts;
	struct digest hash;
	bool holds;

	out->refused = "the session is unknown, expired or revoked";
	if (!session_token_parse(token, mem, &parts))
		return true;
	if (!cache_document(access->cache, &access->docs, session_name(parts.owner, parts.id),
			    ACCESS_CACHE_US, decode_session, &entry, err))
		return false;
	stored = entry->value;
	hash = digest_of(parts.secret);
	if (!stored || !secret_eq(digest_slice(&hash), digest_slice(&stored->hash)) ||
	    clock_wall_us(access->options.clock) >= stored->session.who.expires_at)
		return true;
	if (!origin_holds(access, &stored->session, 0, &holds, &(unsigned){ 0 }, err))
		return false;
	if (holds)
		*out = (struct authentication){ .who = stored->session.who };
	return true;
}

bool sessions_list(struct access *access, struct slice owner, struct slice after, size_t limit,
		   struct arena *mem, struct session **out, size_t *n, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *id;
	json_t *body;

	if (!documents_list(&access->docs, session_name(owner, after), limit, &page, err))
		return false;
	*out = arena_new_array(mem, struct session, json_object_size(page));
	*n = 0;
	json_object_foreach(page, id, body)
	{
		struct stored_session stored;
		bool holds;

		if (!read_session(body, &stored, err) ||
		    !origin_holds(access, &stored.session, 0, &holds, &(unsigned){ 0 }, err))
			return false;
		stored.session.ended |= !holds;
		stored.session.ended |=
			clock_wall_us(access->options.clock) >= stored.session.who.expires_at;
		(*out)[(*n)++] = stored.session;
	}
	return true;
}

/* No secret has a hash of zeros. */
static enum doc_step void_token(void *ctx UNUSED, struct doc_edit *edit)
{
	if (!edit->exists)
		return DOC_KEEP;
	json_object_set_new(edit->body, "hash", json_sprintf("%0*d", 2 * DIGEST_LEN, 0));
	json_object_set_new(edit->body, "replaced", json_true());
	return DOC_PUT;
}

bool sessions_replace(struct access *access, const struct principal *who, struct err *err)
{
	const struct doc_name name =
		session_name(slice_str(who->owner), slice_str(who->session_id));
	bool ok = documents_edit(&access->docs, name, void_token, NULL, err);

	cache_forget_document(access->cache, name);
	return ok;
}

struct revocation {
	const char *subject;
	bool found;
};

static enum doc_step revoke_session(void *ctx, struct doc_edit *edit)
{
	struct revocation *r = ctx;

	r->found = edit->exists &&
		   (!r->subject ||
		    slice_eq_str(json_slice(json_object_get(edit->body, "subject")), r->subject));
	return r->found ? DOC_DELETE : DOC_KEEP;
}

bool sessions_revoke(struct access *access, struct slice owner, struct slice id,
		     const char *subject, bool *found, struct err *err)
{
	struct revocation revocation = { .subject = subject };
	bool ok = !is_id(id) || documents_edit(&access->docs, session_name(owner, id),
					       revoke_session, &revocation, err);

	cache_forget_document(access->cache, session_name(owner, id));
	*found = revocation.found;
	return ok;
}

/* ---- sealed tokens ---------------------------------------------------------------------- */

const char *session_seal(struct access *access, const char *purpose, const struct principal *who,
			 const struct session_origin *origin, const json_t *claims,
			 struct arena *mem)
{
	const struct digest key = keys_derive(access->options.keys, purpose);
	const struct session creator = { *who, clock_wall_us(access->options.clock), *origin };
	CLEANUP(json_decref) json_t *body = encode_session(&creator, "");

	json_object_set_new(body, "claims", json_deep_copy(claims));
	return seal(&key, documents_encode(body, mem), access->options.rand, mem);
}

bool session_unseal(struct access *access, const char *purpose, struct slice token,
		    int64_t grace_us, struct arena *mem, struct authentication *out,
		    json_t **claims, struct err *err)
{
	const struct digest key = keys_derive(access->options.keys, purpose);
	CLEANUP(json_decref) json_t *body = NULL;
	struct stored_session stored = { 0 };
	const struct principal *who = &stored.session.who;
	struct slice text;
	bool holds;

	*claims = NULL;
	assert(grace_us <= SESSION_GRACE_MAX_US);
	*out = (struct authentication){ .refused = "the link is malformed, expired or revoked" };
	if (!unseal(&key, token, mem, &text) &&
	    !link_keys_unseal(&access->docs, purpose, token, mem, &text, err))
		return false;
	if (!text.ptr)
		return true;
	body = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	json_object_set_new(body, "hash", json_sprintf("%0*d", 2 * DIGEST_LEN, 0));
	if (!read_session(body, &stored, err) ||
	    !origin_holds(access, &stored.session, grace_us, &holds, &(unsigned){ 0 }, err))
		return false;
	if (!holds || (who->expires_at > 0 &&
		       clock_wall_us(access->options.clock) - grace_us >= who->expires_at))
		return true;
	*out = (struct authentication){ .who = *who };
	*claims = json_incref(json_object_get(body, "claims"));
	return true;
}

/* ---- one-time links --------------------------------------------------------------------- */

/* A link is found by the hash of its token, and holds its creator in the format of a session. */
static struct doc_name link_name(struct slice token, struct arena *mem)
{
	const struct digest hash = digest_of(token);

	return (struct doc_name){ DOCUMENT_SIGN_IN_LINK,
				  slice_str(hex_text(digest_slice(&hash), mem)),
				  SLICE_LIT("link") };
}

bool session_link_create(struct access *access, const struct principal *who,
			 const struct session_origin *origin, struct arena *mem, const char **token,
			 int64_t *expires_at, struct err *err)
{
	const struct session creator = { *who, clock_wall_us(access->options.clock), *origin };
	CLEANUP(json_decref) json_t *body = NULL;
	struct doc_name name;

	*token = hex_random(access->options.rand, DIGEST_LEN, mem);
	*expires_at = creator.created_at + LINK_US;
	if (who->expires_at > 0 && who->expires_at < *expires_at)
		*expires_at = who->expires_at;
	name = link_name(slice_str(*token), mem);
	body = encode_session(&creator, (const char *)name.scope.ptr);
	return documents_put(&access->docs, name, body, *expires_at, err);
}

bool session_link_verify(struct access *access, struct slice token, struct arena *mem,
			 struct authentication *out, struct session_origin *origin, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	struct stored_session link = { 0 };
	struct session *creator = &link.session;
	bool holds;

	out->refused = "the sign-in link is unknown, expired, used or revoked";
	if (!documents_get(&access->docs, link_name(token, mem), &body, err))
		return false;
	if (!body)
		return true;
	if (!read_session(body, &link, err))
		return false;
	/* The links of earlier releases have no field for it. */
	memcpy(creator->origin.parent, creator->who.session_id, sizeof(creator->origin.parent));
	if (!origin_holds(access, creator, 0, &holds, &(unsigned){ 0 }, err))
		return false;
	*origin = creator->origin;
	if (holds)
		*out = (struct authentication){ .who = creator->who };
	return true;
}

bool session_link_consume(struct access *access, struct slice token, struct arena *mem, bool *first,
			  struct err *err)
{
	return documents_delete(&access->docs, link_name(token, mem), first, err);
}
