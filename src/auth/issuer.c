#include "auth/issuer.h"

#include <stdio.h>

#include "auth/bytes.h"
#include "auth/jwt.h"
#include "base/buf.h"
#include "base/loopback.h"
#include "base/percent.h"
#include "model/excerpt.h"
#include "model/origin_filter.h"

#define NAME_MAX_LEN 32
#define LIST_MAX     1000
#define ALL_OWNERS   "@all"

/* ---- settings --------------------------------------------------------------------------- */

struct settings {
	struct slice issuer, audience, name, client_id, scope;
	struct slice identity_claim, owner_claim, default_role;
	const json_t *roles_claims, *role_map, *owner_map, *step_up;
	bool refuse_id_tokens;
};

static const char *text_or(struct slice text, const char *fallback, struct arena *mem)
{
	return text.len > 0 ? (const char *)arena_copy(mem, text).ptr : fallback;
}

static bool read_list(const json_t *list, const char *name, struct arena *mem,
		      struct slice_list *out, struct err *err)
{
	if (list && !json_strings(list, name, LIST_MAX, mem, &out->at, &out->n, err))
		return false;
	*out = slice_list_copy(mem, *out);
	return true;
}

/* Splits at the last '=', since a value such as an LDAP name may contain others. */
static bool read_pairs(const json_t *list, const char *name, struct arena *mem,
		       struct pair_list *out, struct err *err)
{
	struct slice_list items = { 0 };

	if (!read_list(list, name, mem, &items, err))
		return false;
	*out = (struct pair_list){ arena_new_array(mem, struct pair, items.n), items.n };
	for (size_t i = 0; i < items.n; i++) {
		struct slice item = items.at[i];
		const uint8_t *sign = item.len ? memrchr(item.ptr, '=', item.len) : NULL;
		size_t len = sign ? (size_t)(sign - item.ptr) : 0;

		if (len == 0 || !owner_valid(SLICE_OF(sign + 1, item.len - len - 1)))
			return err_set(err, ERR_INVALID, "%s: expected VALUE=NAME, not \"%s\"",
				       name, excerpt(item).text);
		out->at[i] = (struct pair){ SLICE_OF(item.ptr, len),
					    SLICE_OF(sign + 1, item.len - len - 1) };
	}
	return true;
}

static bool read_role_map(const json_t *list, struct arena *mem, struct issuer *issuer,
			  struct err *err)
{
	struct pair_list pairs = { 0 };

	if (!read_pairs(list, "role_map", mem, &pairs, err))
		return false;
	issuer->role_map = arena_new_array(mem, struct role_mapping, pairs.n);
	issuer->n_role_map = pairs.n;
	for (size_t i = 0; i < pairs.n; i++) {
		struct role_mapping *mapping = &issuer->role_map[i];
		struct slice name = pairs.at[i].value;
		bool everywhere = slice_ends_with(name, ALL_OWNERS);
		enum user_role role;

		name.len -= everywhere ? strlen(ALL_OWNERS) : 0;
		if (!user_role_parse(name, &role))
			return err_set(err, ERR_INVALID,
				       "role_map: unknown role \"%s\"; expected " ROLE_NAMES,
				       excerpt(name).text);
		mapping->value = pairs.at[i].key;
		if (everywhere || ROLE_BIT(role) & ROLES_SERVICE_WIDE)
			mapping->grants.everywhere = ROLE_BIT(role);
		else
			mapping->grants.here = ROLE_BIT(role);
	}
	return true;
}

static bool read_default_role(struct slice name, struct issuer *issuer, struct err *err)
{
	enum user_role role;

	if (name.len == 0)
		return true;
	if (!user_role_parse(name, &role) || ROLE_BIT(role) & ROLES_SERVICE_WIDE)
		return err_set(err, ERR_INVALID,
			       "default_role must be viewer, pinner, owner-admin, billing or "
			       "auditor; operator and admin need an entry in role_map");
	issuer->default_roles = ROLE_BIT(role);
	return true;
}

static bool check_names(const struct issuer *issuer, struct err *err)
{
	size_t len = strlen(issuer->name);

	if (!url_is_protected(issuer->url))
		return err_set(err, ERR_INVALID,
			       "issuer must be an https URL; http is allowed only for loopback");
	if (!*issuer->audience)
		return err_set(err, ERR_INVALID, "audience is required");
	if (len > NAME_MAX_LEN ||
	    strspn(issuer->name, "abcdefghijklmnopqrstuvwxyz0123456789.-") != len)
		return err_set(
			err, ERR_INVALID,
			"name must be at most %d lower-case letters, digits, dots and dashes",
			NAME_MAX_LEN);
	if ((issuer->owner_map.n > 0) != (*issuer->owner_claim != '\0'))
		return err_set(err, ERR_INVALID, "set both owner_claim and owner_map, or neither");
	return true;
}

#define SETTING(member, type) \
	{ .name = #member, .kind = (type), .offset = offsetof(struct settings, member) }

bool issuer_parse(const json_t *json, struct arena *mem, struct issuer *out, struct err *err)
{
	static const struct json_field fields[] = {
		SETTING(issuer, JSON_STR),
		SETTING(audience, JSON_STR),
		SETTING(name, JSON_STR),
		SETTING(client_id, JSON_STR),
		SETTING(scope, JSON_STR),
		SETTING(identity_claim, JSON_STR),
		SETTING(owner_claim, JSON_STR),
		SETTING(default_role, JSON_STR),
		SETTING(roles_claims, JSON_LIST),
		SETTING(role_map, JSON_LIST),
		SETTING(owner_map, JSON_LIST),
		SETTING(step_up, JSON_LIST),
		SETTING(refuse_id_tokens, JSON_FLAG),
	};
	struct settings in = { 0 };
	struct digest url_hash;
	uint64_t given;

	if (!json_fields(json, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	url_hash = digest_of(in.issuer);
	*out = (struct issuer){
		.url = text_or(in.issuer, "", mem),
		.audience = text_or(in.audience, "", mem),
		.name = text_or(in.name, hex_text(SLICE_OF(url_hash.bytes, 6), mem), mem),
		.client_id = text_or(in.client_id, "", mem),
		.scope = text_or(in.scope, "openid", mem),
		.identity_claim = text_or(in.identity_claim, "sub", mem),
		.owner_claim = text_or(in.owner_claim, "", mem),
		.refuse_id_tokens = in.refuse_id_tokens,
	};
	if (!read_list(in.roles_claims, "roles_claims", mem, &out->roles_claims, err) ||
	    !read_list(in.step_up, "step_up", mem, &out->step_up, err) ||
	    !read_pairs(in.owner_map, "owner_map", mem, &out->owner_map, err) ||
	    !read_role_map(in.role_map, mem, out, err) ||
	    !read_default_role(in.default_role, out, err))
		return false;
	if (out->n_role_map > 0 && out->roles_claims.n == 0)
		return err_set(err, ERR_INVALID,
			       "role_map needs roles_claims, such as realm_access.roles or groups");
	return check_names(out, err);
}

/* ---- claims ----------------------------------------------------------------------------- */

/* A claim by its whole name, which may be a URL, or else by a path of names that are joined with dots
 * and may contain dots. */
static const json_t *find_claim(const json_t *claims, struct slice path)
{
	const json_t *claim = json_object_getn(claims, (const char *)path.ptr, path.len);

	for (size_t i = 0; i < path.len && !claim && json_is_object(claims); i++)
		if (path.ptr[i] == '.')
			claim = find_claim(json_object_getn(claims, (const char *)path.ptr, i),
					   SLICE_OF(path.ptr + i + 1, path.len - i - 1));
	return claim;
}

static bool claim_has(const json_t *claim, struct slice value)
{
	for (size_t i = 0; i < json_array_size(claim); i++)
		if (slice_eq(json_slice(json_array_get(claim, i)), value))
			return true;
	return json_is_string(claim) && slice_eq(json_slice(claim), value);
}

/* Only scope and scp are lists with spaces.  In any other claim, a space is part of the value. */
static bool path_has(const json_t *claims, struct slice path, struct slice value)
{
	const json_t *claim = find_claim(claims, path);
	struct slice rest = json_slice(claim);

	while (rest.len > 0 && (slice_eq_str(path, "scope") || slice_eq_str(path, "scp")))
		if (slice_eq(slice_cut(&rest, ' '), value))
			return true;
	return claim_has(claim, value);
}

/* Distinct identities get distinct subjects: "%" is always followed by two hex digits, except in
 * the hashed form of an identity that is too long. */
static void make_subject(const struct issuer *issuer, struct slice identity, char *out)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct digest hash = digest_of(identity);
	size_t prefix;

	buf_printf(&text, "oidc:%s:", issuer->name);
	prefix = text.len;
	percent_add(&text, identity, PERCENT_KEEP_VISIBLE);
	if (text.len > SUBJECT_MAX) {
		text.len = prefix;
		buf_add_str(&text, "%h");
		for (size_t i = 0; i < DIGEST_LEN; i++)
			buf_printf(&text, "%02x", hash.bytes[i]);
	}
	snprintf(out, SUBJECT_MAX + 1, "%.*s", SLICE_FMT(buf_slice(&text)));
}

static struct grants mapped_grants(const struct issuer *issuer, const json_t *claims)
{
	struct grants grants = { 0 };

	for (size_t c = 0; c < issuer->roles_claims.n; c++) {
		for (size_t i = 0; i < issuer->n_role_map; i++) {
			if (!path_has(claims, issuer->roles_claims.at[c],
				      issuer->role_map[i].value))
				continue;
			grants.here |= issuer->role_map[i].grants.here;
			grants.everywhere |= issuer->role_map[i].grants.everywhere;
		}
	}
	if (grants.here == 0)
		grants.here = issuer->default_roles;
	return grants;
}

static struct slice mapped_owner(const struct issuer *issuer, const json_t *claims,
				 const char *subject)
{
	for (size_t i = 0; i < issuer->owner_map.n; i++)
		if (path_has(claims, slice_str(issuer->owner_claim), issuer->owner_map.at[i].key))
			return issuer->owner_map.at[i].value;
	return slice_str(subject);
}

/* Without auth_time the second factor counts, but never as recent: iat moves with each refresh. */
static int64_t second_factor_time(const struct issuer *issuer, const json_t *claims)
{
	int64_t at;

	for (size_t i = 0; i < issuer->step_up.n; i++)
		if (claim_has(json_object_get(claims, "acr"), issuer->step_up.at[i]) ||
		    claim_has(json_object_get(claims, "amr"), issuer->step_up.at[i]))
			return jwt_time(json_object_get(claims, "auth_time"), &at) ? at : 1;
	return 0;
}

bool issuer_principal(const struct issuer *issuer, const json_t *claims, struct principal *out,
		      struct err *err)
{
	struct slice identity = json_slice(find_claim(claims, slice_str(issuer->identity_claim)));
	struct slice owner;

	if (identity.len == 0)
		return err_set(err, ERR_INVALID, "the token has no %s claim",
			       issuer->identity_claim);
	if (strcmp(issuer->identity_claim, "email") == 0 &&
	    !json_is_true(json_object_get(claims, "email_verified")))
		return err_set(err, ERR_INVALID, "the token's email address is not verified");
	*out = (struct principal){ .method = AUTH_OIDC,
				   .grants = mapped_grants(issuer, claims),
				   .needs_mfa = issuer->step_up.n > 0,
				   .mfa_at = second_factor_time(issuer, claims) };
	make_subject(issuer, identity, out->subject);
	owner = mapped_owner(issuer, claims, out->subject);
	memcpy(out->owner, owner.ptr, owner.len);
	return true;
}
