#include "auth/public_key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "auth/bytes.h"
#include "json/json_test.h"

/* The key of RFC 7520, from jws/4_1.rsa_v15_signature.json of github.com/ietf-jose/cookbook. */
#define MODULUS_TAIL                                                                        \
	"4EPtAOCc9AlkeQHPzHStgAbgs7bTZLwUBZdR8_KuKPEHLd4rHVTeT-O-XV2jRojdNhxJWTDvNd7nqQ0VE" \
	"iZQHz_AJmSCpMaJMRBSFKrKb2wqVwGU_NsYOYL-QtiWN2lbzcEe6XC0dApr5ydQLrHqkHHig3RBordaZ6" \
	"Aj-oBHqFEHYpPe7Tpe-OfVfHd1E6cS6M1FZcD1NNLYD5lFHpPI9bTwJlsde3uhGqC0ZCuEHg8lhzwOHrt" \
	"IQbS0FVbb9k3-tVTU4fg_3L_vniUFAKwuCLqKnS2BYwdq_mzSnbLY7h_qixoR7jig3__kRhuaxwUkRz5i" \
	"aiQkqgc5gHdrNP5zw"
#define RSA_KEY "'kty':'RSA','n':'n" MODULUS_TAIL "'"
/* The key of RFC 7515, appendix A.3. */
#define EC_X   "'x':'f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU'"
#define EC_KEY "'kty':'EC'," EC_X ",'y':'x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0'"
/* The key of RFC 8037, from curve25519/jws.json of the same cookbook. */
#define ED_KEY "'kty':'OKP','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'"

#define ES256_INPUT                                                                         \
	"eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9l" \
	"eGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ"
#define ES256_SIGNATURE                                                                     \
	"DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg" \
	"6NU1Q"

static const struct vector {
	enum signature_alg alg;
	const char *jwk, *message, *signature;
} vectors[] = {
	{ ALG_RS256, "{" RSA_KEY ",'e':'AQAB'}",
	  "eyJhbGciOiJSUzI1NiIsImtpZCI6ImJpbGJvLmJhZ2dpbnNAaG9iYml0b24uZXhhbXBsZSJ9.SXTigJlz"
	  "IGEgZGFuZ2Vyb3VzIGJ1c2luZXNzLCBGcm9kbywgZ29pbmcgb3V0IHlvdXIgZG9vci4gWW91IHN0ZXAgb2"
	  "50byB0aGUgcm9hZCwgYW5kIGlmIHlvdSBkb24ndCBrZWVwIHlvdXIgZmVldCwgdGhlcmXigJlzIG5vIGtu"
	  "b3dpbmcgd2hlcmUgeW91IG1pZ2h0IGJlIHN3ZXB0IG9mZiB0by4",
	  "MRjdkly7_-oTPTS3AXP41iQIGKa80A0ZmTuV5MEaHoxnW2e5CZ5NlKtainoFmKZopdHM1O2U4mwzJdQx99"
	  "6ivp83xuglII7PNDi84wnB-BDkoBwA78185hX-Es4JIwmDLJK3lfWRa-XtL0RnltuYv746iYTh_qHRD68B"
	  "Nt1uSNCrUCTJDt5aAE6x8wW1Kt9eRo4QPocSadnHXFxnt8Is9UzpERV0ePPQdLuW3IS_de3xyIrDaLGdjl"
	  "uPxUAhb6L2aXic1U12podGU0KLUQSE_oI-ZnmKJ3F4uOZDnd6QZWJushZ41Axf_fcIe8u9ipH84ogoree7"
	  "vjbU5y18kDquDg" },
	/* Case 3 of rsa_pss_2048_sha256_mgf1_32_test.json of github.com/C2SP/wycheproof, converted to
	 * base64url.  Its modulus has a sign byte. */
	{ ALG_PS256,
	  "{'kty':'RSA','alg':'PS256','e':'AQAB','n':'"
	  "AKK0UaB9CqX5bkVWcVE1UFFKiltGLr73FwlPof7oIiTmN_l0bT98r9MYeNgDJbbvWhcA9lkDtGlC"
	  "nonW6siEUJe1qzkxiduSUS7Yp3EaElP6zSD3nBXoJH89PkLkbkjJjiVKL-l2UxOgPv-PF-GgKTl6"
	  "H6Jqjc4m9JDtgSmWFdmBTCLaYQQo4Jx9llhZQmb1wCHQ_OygjZRaEr6C3k0ezmtMAxRbXTSV1O1U"
	  "EeuHja8F_Xr8PgmtoPESZCL1kJdaGWmBb0hpi8u6G02crnnUYNj5-F55dQBdm8IsTlrA98GkXRJW"
	  "mmKAfTuaAuWlMOdzBm9FPR9bTC6c94ICg_dCudU"
	  "'}",
	  "Test",
	  "QB6wPNtHyogDPjAw9r3susj1yPwd1qE9I9N57ZorMJiR0T10_qnSHRWbnm2PN--iSJli4kVV9W3U"
	  "NP8dMc5Pn1q9PyLL6otpHWoR5E77g-K8oVXmoWQyXg_eKohlr9XJ9RFhqdYV9ir37C4xs-WrZJwW"
	  "RJDTHYjPrjW4Sup5JWkPkpoUS20vSOj7iUpS3uzRuaZJaZDE7PFYhpmkLKzRDFOvNQUU5CkeqaBY"
	  "538QHjLBwM76YdlF97yTH4vRnnujFpNYpg5aiwEjvDGZuf3K_o5RnEG6Z1SRonuF5E7y13J3wQ_h"
	  "Byk8gpAYaRO8mpm2QNjaBBtk8x6rHTWSCYX0pQ" },
	{ ALG_ES256, "{" EC_KEY ",'crv':'P-256'}", ES256_INPUT, ES256_SIGNATURE },
	{ ALG_EDDSA, "{" ED_KEY ",'crv':'Ed25519','use':'sig'}",
	  "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc",
	  "hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM"
	  "0KAg" },
};

static bool read_jwk(const char *text, struct arena *mem, struct public_key *out)
{
	json_auto_t *jwk = test_json(text, mem);

	return public_key_from_jwk(jwk, mem, out);
}

static struct slice decoded(const char *text, struct arena *mem)
{
	struct slice bytes;

	assert_true(base64url_parse(slice_str(text), mem, &bytes));
	return bytes;
}

static void published_signatures_verify_and_changed_ones_do_not(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (const struct vector *v = vectors; v < vectors + ARRAY_LEN(vectors); v++) {
		const struct slice message = slice_str(v->message),
				   good = decoded(v->signature, mem);
		uint8_t *bytes = arena_alloc(mem, good.len + 1);
		struct public_key key;

		assert_true(read_jwk(v->jwk, mem, &key));
		assert_int_equal(key.alg, v->alg);
		assert_true(public_key_verify(&key, message, good));
		assert_false(public_key_verify(&key, SLICE_OF(message.ptr, message.len - 1), good));

		memcpy(bytes, good.ptr, good.len);
		assert_false(public_key_verify(&key, message, SLICE_OF(bytes, 0)));
		assert_false(public_key_verify(&key, message, SLICE_OF(bytes, good.len - 1)));
		assert_false(public_key_verify(&key, message, SLICE_OF(bytes, good.len + 1)));
		bytes[good.len / 2] ^= 1;
		assert_false(public_key_verify(&key, message, SLICE_OF(bytes, good.len)));
		memset(bytes, 0, good.len);
		assert_false(public_key_verify(&key, message, SLICE_OF(bytes, good.len)));
	}
}

static void a_key_verifies_with_no_other_algorithm(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (const struct vector *v = vectors; v < vectors + ARRAY_LEN(vectors); v++) {
		struct public_key key;

		assert_true(read_jwk(v->jwk, mem, &key));
		for (key.alg = 0; key.alg < SIGNATURE_ALGS; key.alg++)
			assert_int_equal(public_key_verify(&key, slice_str(v->message),
							   decoded(v->signature, mem)),
					 key.alg == v->alg);
	}
}

static void weak_and_malformed_keys_are_refused(void **state UNUSED)
{
	static const char *const bad[] = {
		"{}",
		"[]",
		"{'kty':'oct','k':'c2VjcmV0'}",
		"{" RSA_KEY "}",
		"{" RSA_KEY ",'e':'AQ'}",
		"{" RSA_KEY ",'e':'AAEAAQ'}",
		"{" RSA_KEY ",'e':'AQAB','alg':'HS256'}",
		"{" RSA_KEY ",'e':'AQAB','alg':'PS512'}",
		"{" RSA_KEY ",'e':'AQAB','use':'enc'}",
		"{'kty':'RSA','e':'AQAB','n':'f" MODULUS_TAIL "'}", /* 2047 bits */
		"{'kty':'RSA','e':'AQAB','n':'n4EP'}",
		"{" EC_KEY "}",
		"{" EC_KEY ",'crv':'P-384'}",
		"{" EC_KEY ",'crv':'P-256','alg':'ES256K'}",
		"{'kty':'EC','crv':'P-256'," EC_X "}",
		"{'kty':'EC','crv':'P-256'," EC_X ",'y':'AQAB'}",
		"{" ED_KEY ",'crv':'X25519'}",
		"{'kty':'OKP','crv':'Ed25519','x':'11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo='}",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct public_key key;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (read_jwk(bad[i], mem, &key))
			fail_msg("accepted %s", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(published_signatures_verify_and_changed_ones_do_not),
		cmocka_unit_test(a_key_verifies_with_no_other_algorithm),
		cmocka_unit_test(weak_and_malformed_keys_are_refused),
	};

	return cmocka_run_group_tests_name("auth/public_key", tests, NULL, NULL);
}
