#include "auth/jwt.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "auth/bytes.h"
#include "base/clock.h"
#include "json/json_test.h"

/* The key pair of RFC 8037, from curve25519/jws.json of github.com/ietf-jose/cookbook. */
#define PRIVATE_KEY "nWGxne_9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A"
#define PUBLIC_KEY  "'kty':'OKP','crv':'Ed25519','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'"
/* The claims of the examples in RFC 7515, appendix A. */
#define RFC_CLAIMS                                                                         \
	"eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19y" \
	"b290Ijp0cnVlfQ"

#define HEADER  "{'alg':'EdDSA','kid':'k'}"
#define PARTIES "'iss':'joe','aud':'pinfold'"
#define CLAIMS  "{" PARTIES ",'exp':2000}"
#define NOW_US  (1000 * US_PER_S)

DEFINE_CLEANUP(EVP_MD_CTX, EVP_MD_CTX_free)
DEFINE_CLEANUP(EVP_PKEY, EVP_PKEY_free)

static const char *encoded(const char *json, struct arena *mem)
{
	return base64url_text(test_json_text(json, mem), mem);
}

static const char *signature_of(const char *input, struct arena *mem)
{
	CLEANUP(EVP_MD_CTX_free) EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	CLEANUP(EVP_PKEY_free) EVP_PKEY *key = NULL;
	uint8_t signature[64];
	size_t len = sizeof(signature);
	struct slice seed;

	assert_true(base64url_parse(SLICE_LIT(PRIVATE_KEY), mem, &seed));
	key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed.ptr, seed.len);
	assert_int_equal(EVP_DigestSignInit(ctx, NULL, NULL, NULL, key), 1);
	assert_int_equal(
		EVP_DigestSign(ctx, signature, &len, (const uint8_t *)input, strlen(input)), 1);
	return base64url_text(SLICE_OF(signature, len), mem);
}

/* `claims` is base64url. */
static const char *sign(const char *header, const char *claims, struct arena *mem)
{
	const char *input = arena_printf(mem, "%s.%s", encoded(header, mem), claims);

	return arena_printf(mem, "%s.%s", input, signature_of(input, mem));
}

/* `error` is a part of the reason, or NULL for a valid token.  Returns its expiry. */
static int64_t expect(const char *token, int64_t now_us, const char *error, struct arena *mem)
{
	const struct jwt_expected expected = { "joe", "pinfold", now_us };
	CLEANUP(jwt_clear) struct jwt jwt = { 0 };
	int64_t expires_at = 0;
	struct jwks set;
	struct err err;
	bool valid;

	assert_true(jwks_parse(test_json_text("{'keys':[{'kid':'k'," PUBLIC_KEY "}]}", mem), mem,
			       &set, &err));
	valid = jwt_parse(slice_str(token), mem, &jwt, &err) &&
		jwt_verify(&jwt, &set.keys[0], &expected, &expires_at, &err);
	if (valid ? error != NULL : !error || !strstr(err.text, error) || err.code != ERR_INVALID)
		fail_msg("%s: expected \"%s\", got \"%s\"", token, error ? error : "valid",
			 valid ? "valid" : err.text);
	return expires_at;
}

static void headers_and_claims_are_checked(void **state UNUSED)
{
	static const struct {
		const char *header, *claims, *error;
	} cases[] = {
		{ HEADER, CLAIMS, NULL },
		{ "{'alg':'EdDSA','kid':'k','typ':'AT+JWT','jku':'ignored'}", CLAIMS, NULL },
		{ "{'alg':'none','kid':'k'}", CLAIMS, "algorithm" },
		{ "{'alg':'HS256','kid':'k'}", CLAIMS, "algorithm" },
		{ "{'kid':'k'}", CLAIMS, "algorithm" },
		{ "{'alg':'EdDSA','kid':1}", CLAIMS, "no key id" },
		{ "{'alg':'EdDSA','kid':'k','crit':[]}", CLAIMS, "has crit" },
		{ "{'alg':'EdDSA','kid':'k','b64':false}", CLAIMS, "has b64" },
		{ "{'alg':'EdDSA','kid':'k','typ':'logout+jwt'}", CLAIMS, "not an access token" },
		{ "{'alg':'none','alg':'EdDSA','kid':'k'}", CLAIMS, "header is not a valid JSON" },
		{ HEADER, "[]", "payload is not a valid JSON" },
		{ HEADER, "{" PARTIES "}", "no numeric exp" },
		{ HEADER, "{" PARTIES ",'exp':'2000'}", "no numeric exp" },
		{ HEADER, "{" PARTIES ",'exp':1e300}", "no numeric exp" },
		{ HEADER, "{" PARTIES ",'exp':-1}", "no numeric exp" },
		{ HEADER, "{" PARTIES ",'exp':940}", "expired" },
		{ HEADER, "{" PARTIES ",'exp':940.5}", NULL },
		{ HEADER, "{" PARTIES ",'exp':2000,'nbf':1060,'iat':1060}", NULL },
		{ HEADER, "{" PARTIES ",'exp':2000,'nbf':1061}", "nbf" },
		{ HEADER, "{" PARTIES ",'exp':2000,'iat':1061}", "iat" },
		{ HEADER, "{" PARTIES ",'exp':2000,'nbf':null}", "nbf" },
		{ HEADER, "{" PARTIES ",'exp':2000,'typ':'Bearer'}", NULL },
		{ HEADER, "{" PARTIES ",'exp':2000,'typ':'ID'}", "not an access token" },
		{ HEADER, "{" PARTIES ",'exp':2000,'events':{}}", "not an access token" },
		{ HEADER, "{'iss':'Joe','aud':'pinfold','exp':2000}", "another issuer" },
		{ HEADER, "{'aud':'pinfold','exp':2000}", "another issuer" },
		{ HEADER, "{'iss':'joe','aud':['other','pinfold'],'exp':2000}", NULL },
		{ HEADER, "{'iss':'joe','aud':['other'],'exp':2000}", "audience" },
		{ HEADER, "{'iss':'joe','aud':'pinfold2','exp':2000}", "audience" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect(sign(cases[i].header, encoded(cases[i].claims, mem), mem), NOW_US,
		       cases[i].error, mem);
	assert_int_equal(expect(sign(HEADER, encoded(CLAIMS, mem), mem), NOW_US, NULL, mem),
			 2060 * US_PER_S);
}

/* The examples have no key id and no audience, so none of them is an access token. */
static void the_examples_of_the_rfcs_are_read_and_refused(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *token = sign(HEADER, RFC_CLAIMS, mem);
	const int64_t end_us = (1300819380 + 60) * US_PER_S;

	assert_string_equal(signature_of("eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc",
					 mem),
			    "hgyY0il_MGCjP0JzlnLWG1PPOt7-"
			    "09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg");
	expect(token, end_us - 1, "audience", mem);
	expect(token, end_us, "expired", mem);
	expect("eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9." RFC_CLAIMS
	       ".dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk",
	       NOW_US, "algorithm", mem);
}

static void a_malformed_or_changed_token_is_refused(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *header = encoded(HEADER, mem), *claims = encoded(CLAIMS, mem);
	const char *good = sign(HEADER, claims, mem), *signature = strrchr(good, '.') + 1;
	const char *longer = encoded("{" PARTIES ",'exp':3000}", mem);
	const struct {
		const char *token, *error;
	} cases[] = {
		{ "", "three parts" },
		{ arena_printf(mem, "%s.%s", header, claims), "three parts" },
		{ arena_printf(mem, "%s.%s.", header, claims), "three parts" },
		{ arena_printf(mem, "%s.a.b", good), "three parts" },
		{ arena_printf(mem, "%s==", good), "signature is not base64url" },
		{ arena_printf(mem, " %s", good), "header is not base64url" },
		{ arena_printf(mem, "%s%0*d", good, JWT_MAX, 0), "too long" },
		{ arena_printf(mem, "%s.%s.%s", header, longer, signature),
		  "signature is invalid" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect(cases[i].token, NOW_US, cases[i].error, mem);
}

static void a_key_set_keeps_only_keys_that_verify_tokens(void **state UNUSED)
{
	static const char text[] = "{'keys':[{'kid':'shared','kty':'oct','k':'c2VjcmV0'},"
				   "{" PUBLIC_KEY "},{'kid':'enc','use':'enc'," PUBLIC_KEY "},"
				   "{'kid':'k'," PUBLIC_KEY "},7]}";
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct jwks set;
	struct err err;

	assert_true(jwks_parse(test_json_text(text, mem), mem, &set, &err));
	assert_int_equal(set.n, 2);
	assert_int_equal(set.skipped.n, 2);
	assert_ptr_equal(jwks_find(&set, SLICE_LIT("k")), &set.keys[1]);
	assert_null(jwks_find(&set, SLICE_LIT("enc")));
	assert_null(jwks_find(&set, SLICE_LIT("")));
	assert_false(jwks_parse(test_json_text("{'keys':{}}", mem), mem, &set, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(headers_and_claims_are_checked),
		cmocka_unit_test(the_examples_of_the_rfcs_are_read_and_refused),
		cmocka_unit_test(a_malformed_or_changed_token_is_refused),
		cmocka_unit_test(a_key_set_keeps_only_keys_that_verify_tokens),
	};

	return cmocka_run_group_tests_name("auth/jwt", tests, NULL, NULL);
}
