#include "auth/jwt.h"

#include <strings.h>

#include "auth/bytes.h"
#include "base/clock.h"
#include "model/excerpt.h"
#include "model/time_text.h"

#define HEADER_MAX 2048
#define SKEW_US    US_PER_MIN

bool jwks_parse(struct slice text, struct arena *mem, struct jwks *out, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const json_t *keys;

	if (!json_parse(text, &(struct json_limits){ 0 }, &doc, err))
		return false;
	keys = json_object_get(json_root(doc), "keys");
	if (!json_is_array(keys) || json_array_size(keys) > JWKS_MAX)
		return err_set(err, ERR_INVALID, "a key set needs a list of at most %d keys",
			       JWKS_MAX);
	*out = (struct jwks){ arena_new_array(mem, struct public_key, json_array_size(keys)), 0 };
	out->skipped.at = arena_new_array(mem, struct slice, json_array_size(keys));
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *jwk = json_array_get(keys, i), *alg = json_object_get(jwk, "alg");
		struct public_key *key = &out->keys[out->n];

		if (public_key_from_jwk(jwk, mem, key) && key->alg != ALG_ES256K)
			out->n++;
		else if (jwk_is_for_signatures(jwk))
			out->skipped.at[out->skipped.n++] = slice_str(arena_printf(
				mem, "%s (%s)", excerpt(key->id).text,
				excerpt(json_slice(alg ? alg : json_object_get(jwk, "kty"))).text));
	}
	return true;
}

const struct public_key *jwks_find(const struct jwks *set, struct slice id)
{
	if (id.len == 0)
		return set->n == 1 ? set->keys : NULL;
	for (size_t i = 0; i < set->n; i++)
		if (slice_eq(set->keys[i].id, id))
			return &set->keys[i];
	return NULL;
}

static bool parse_object(struct slice part, const char *name, struct arena *mem,
			 struct json_doc **out, struct err *err)
{
	struct slice text;
	struct err quoting; /* its text would quote the token */

	if (!base64url_parse(part, mem, &text))
		return err_set(err, ERR_INVALID, "the token's %s is not base64url", name);
	if (!json_parse(text, &(struct json_limits){ 0 }, out, &quoting) ||
	    !json_is_object(json_root(*out)))
		return err_set(err, ERR_INVALID, "the token's %s is not a valid JSON object", name);
	return true;
}

static bool type_is_one_of(const json_t *type, const char *const *names, size_t n)
{
	for (size_t i = 0; i < n && json_is_string(type); i++)
		if (strcasecmp(json_string_value(type), names[i]) == 0)
			return true;
	return type == NULL;
}

static bool check_header(const json_t *header, struct err *err)
{
	static const char *const extensions[] = { "crit", "b64", "zip", "enc" };
	static const char *const types[] = { "JWT", "at+jwt", "application/at+jwt" };

	for (size_t i = 0; i < ARRAY_LEN(extensions); i++)
		if (json_object_get(header, extensions[i]))
			return err_set(err, ERR_INVALID,
				       "the token is refused because its header has %s",
				       extensions[i]);
	if (!type_is_one_of(json_object_get(header, "typ"), types, ARRAY_LEN(types)))
		return err_set(err, ERR_INVALID, "the token is not an access token");
	return !json_object_get(header, "kid") || json_is_string(json_object_get(header, "kid")) ||
	       err_set(err, ERR_INVALID, "the token has no key id that is a string");
}

bool jwt_parse(struct slice text, struct arena *mem, struct jwt *out, struct err *err)
{
	struct slice rest = text, header = slice_cut(&rest, '.'), payload = slice_cut(&rest, '.');

	if (text.len > JWT_MAX || header.len > HEADER_MAX)
		return err_set(err, ERR_INVALID, "the token is too long");
	if (slice_count(text, '.') != 2 || rest.len == 0)
		return err_set(err, ERR_INVALID, "the token does not have three parts");
	if (!base64url_parse(rest, mem, &out->signature))
		return err_set(err, ERR_INVALID, "the token's signature is not base64url");
	if (!parse_object(header, "header", mem, &out->header, err) ||
	    !check_header(json_root(out->header), err) ||
	    !parse_object(payload, "payload", mem, &out->payload, err))
		return false;
	out->signed_part = SLICE_OF(text.ptr, header.len + 1 + payload.len);
	out->key_id = json_slice(json_object_get(json_root(out->header), "kid"));
	out->issuer = json_slice(json_object_get(json_root(out->payload), "iss"));
	return true;
}

void jwt_clear(struct jwt *jwt)
{
	json_doc_free(jwt->header);
	json_doc_free(jwt->payload);
	*jwt = (struct jwt){ 0 };
}

bool jwt_time(const json_t *claim, int64_t *us)
{
	double value = json_number_value(claim) * (double)US_PER_S;

	if (!json_is_number(claim) || value < 0 || value >= (double)(TIME_TEXT_END - US_PER_DAY))
		return false;
	*us = (int64_t)value;
	return true;
}

int64_t jwt_issued_at(const struct jwt *jwt)
{
	int64_t us;

	return jwt_time(json_object_get(json_root(jwt->payload), "iat"), &us) ? us : 0;
}

static bool check_times(const json_t *claims, int64_t now_us, int64_t *expires_at, struct err *err)
{
	static const char *const starts[] = { "nbf", "iat" };
	int64_t at;

	if (!jwt_time(json_object_get(claims, "exp"), &at))
		return err_set(err, ERR_INVALID, "the token has no numeric exp");
	*expires_at = at + SKEW_US;
	if (now_us >= *expires_at)
		return err_set(err, ERR_INVALID, "the token has expired");
	for (size_t i = 0; i < ARRAY_LEN(starts); i++) {
		const json_t *claim = json_object_get(claims, starts[i]);

		if (claim && (!jwt_time(claim, &at) || at > now_us + SKEW_US))
			return err_set(err, ERR_INVALID,
				       "the token's %s is invalid or in the future", starts[i]);
	}
	return true;
}

static bool has_audience(const json_t *claim, const char *audience)
{
	for (size_t i = 0; i < json_array_size(claim); i++)
		if (slice_eq_str(json_slice(json_array_get(claim, i)), audience))
			return true;
	return json_is_string(claim) && slice_eq_str(json_slice(claim), audience);
}

bool jwt_verify(const struct jwt *jwt, const struct public_key *key,
		const struct jwt_expected *expected, int64_t *expires_at, struct err *err)
{
	static const char *const kinds[] = { "Bearer" }; /* Keycloak also has ID and Refresh */
	const json_t *claims = json_root(jwt->payload);

	if (!slice_eq_str(json_slice(json_object_get(json_root(jwt->header), "alg")),
			  signature_alg_name(key->alg)))
		return err_set(err, ERR_INVALID, "the token's algorithm is not that of its key");
	if (!public_key_verify(key, jwt->signed_part, jwt->signature))
		return err_set(err, ERR_INVALID, "the token's signature is invalid");
	if (!check_times(claims, expected->now_us, expires_at, err))
		return false;
	if (!slice_eq_str(jwt->issuer, expected->issuer))
		return err_set(err, ERR_INVALID, "the token is from another issuer");
	if (!has_audience(json_object_get(claims, "aud"), expected->audience))
		return err_set(err, ERR_INVALID, "the token's audience does not include %s",
			       expected->audience);
	if (!type_is_one_of(json_object_get(claims, "typ"), kinds, ARRAY_LEN(kinds)) ||
	    json_object_get(claims, "events"))
		return err_set(err, ERR_INVALID, "the token is not an access token");
	return true;
}

bool jwt_is_id_token(const struct jwt *jwt, const char *client_id)
{
	static const char *const access_types[] = { "at+jwt", "application/at+jwt" };
	static const char *const id_claims[] = { "nonce", "at_hash", "c_hash", "s_hash" };
	const json_t *claims = json_root(jwt->payload),
		     *type = json_object_get(json_root(jwt->header), "typ");
	const json_t *use = json_object_get(claims, "token_use"); /* Amazon Cognito */

	/* jwt_verify() accepts the claim typ only as Keycloak's "Bearer". */
	if ((type && type_is_one_of(type, access_types, ARRAY_LEN(access_types))) ||
	    json_object_get(claims, "typ"))
		return false;
	if (use)
		return slice_eq_str(json_slice(use), "id");
	for (size_t i = 0; i < ARRAY_LEN(id_claims); i++)
		if (json_object_get(claims, id_claims[i]))
			return true;
	return *client_id && has_audience(json_object_get(claims, "aud"), client_id) &&
	       !json_object_get(claims, "scope") && !json_object_get(claims, "scp");
}
