#include "auth/public_key.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include "auth/bytes.h"
#include "model/multibase.h"

#define FIELD_LEN     ((size_t)32)
#define P384_LEN      ((size_t)48)
#define RSA_BYTES_MIN (2048 / 8)
#define RSA_BYTES_MAX (8192 / 8)

DEFINE_CLEANUP(BIGNUM, BN_free)
DEFINE_CLEANUP(ECDSA_SIG, ECDSA_SIG_free)
DEFINE_CLEANUP(EVP_MD_CTX, EVP_MD_CTX_free)
DEFINE_CLEANUP(EVP_PKEY, EVP_PKEY_free)
DEFINE_CLEANUP(EVP_PKEY_CTX, EVP_PKEY_CTX_free)
DEFINE_CLEANUP(OSSL_PARAM, OSSL_PARAM_free)
DEFINE_CLEANUP(OSSL_PARAM_BLD, OSSL_PARAM_BLD_free)

const char *signature_alg_name(enum signature_alg alg)
{
	static const char *const names[SIGNATURE_ALGS] = { "RS256", "PS256", "ES256", "ES256K",
							   "EdDSA", "RS384", "RS512", "ES384" };

	return names[alg];
}

static size_t field_len(enum signature_alg alg)
{
	return alg == ALG_ES384 ? P384_LEN : FIELD_LEN;
}

/* ---- parsing ---------------------------------------------------------------------------- */

static bool member_is(const json_t *jwk, const char *name, const char *value)
{
	return slice_eq_str(json_slice(json_object_get(jwk, name)), value);
}

static bool member_bytes(const json_t *jwk, const char *name, size_t min, size_t max,
			 struct arena *mem, struct slice *out)
{
	return base64url_parse(json_slice(json_object_get(jwk, name)), mem, out) &&
	       out->len >= min && out->len <= max;
}

static bool read_rsa(const json_t *jwk, struct arena *mem, struct public_key *key)
{
	struct slice *n = &key->material, *e = &key->exponent;

	key->alg = member_is(jwk, "alg", "PS256")   ? ALG_PS256
		   : member_is(jwk, "alg", "RS384") ? ALG_RS384
		   : member_is(jwk, "alg", "RS512") ? ALG_RS512
						    : ALG_RS256;
	if (!member_bytes(jwk, "n", RSA_BYTES_MIN, RSA_BYTES_MAX + 1, mem, n) ||
	    !member_bytes(jwk, "e", 1, 8, mem, e))
		return false;
	if (n->ptr[0] == 0) /* some libraries add a sign byte */
		*n = SLICE_OF(n->ptr + 1, n->len - 1);
	return n->len >= RSA_BYTES_MIN && n->ptr[0] >= (n->len == RSA_BYTES_MIN ? 0x80 : 1) &&
	       e->ptr[0] >= (e->len == 1 ? 3 : 1);
}

static bool read_ec(const json_t *jwk, struct arena *mem, struct public_key *key)
{
	uint8_t *point = arena_alloc(mem, 1 + 2 * P384_LEN);
	struct slice x, y;
	size_t len;

	key->alg = member_is(jwk, "crv", "P-256")   ? ALG_ES256
		   : member_is(jwk, "crv", "P-384") ? ALG_ES384
						    : ALG_ES256K;
	len = field_len(key->alg);
	if ((key->alg == ALG_ES256K && !member_is(jwk, "crv", "secp256k1")) ||
	    !member_bytes(jwk, "x", len, len, mem, &x) ||
	    !member_bytes(jwk, "y", len, len, mem, &y))
		return false;
	point[0] = POINT_CONVERSION_UNCOMPRESSED;
	memcpy(point + 1, x.ptr, len);
	memcpy(point + 1 + len, y.ptr, len);
	key->material = SLICE_OF(point, 1 + 2 * len);
	return true;
}

static bool read_okp(const json_t *jwk, struct arena *mem, struct public_key *key)
{
	key->alg = ALG_EDDSA;
	return member_is(jwk, "crv", "Ed25519") &&
	       member_bytes(jwk, "x", FIELD_LEN, FIELD_LEN, mem, &key->material);
}

bool jwk_is_for_signatures(const json_t *jwk)
{
	const json_t *operations = json_object_get(jwk, "key_ops");
	bool verifies = !operations;

	for (size_t i = 0; i < json_array_size(operations); i++)
		verifies |= slice_eq_str(json_slice(json_array_get(operations, i)), "verify");
	return verifies && (!json_object_get(jwk, "use") || member_is(jwk, "use", "sig"));
}

bool public_key_from_jwk(const json_t *jwk, struct arena *mem, struct public_key *out)
{
	*out = (struct public_key){ .id = arena_copy(mem,
						     json_slice(json_object_get(jwk, "kid"))) };
	if (!jwk_is_for_signatures(jwk))
		return false;
	if (!(member_is(jwk, "kty", "RSA") && read_rsa(jwk, mem, out)) &&
	    !(member_is(jwk, "kty", "EC") && read_ec(jwk, mem, out)) &&
	    !(member_is(jwk, "kty", "OKP") && read_okp(jwk, mem, out)))
		return false;
	return !json_object_get(jwk, "alg") || member_is(jwk, "alg", signature_alg_name(out->alg));
}

bool public_key_from_multibase(struct slice text, struct arena *mem, struct public_key *out)
{
	static const struct {
		uint8_t codec[2];
		size_t len;
		enum signature_alg alg;
	} kinds[] = {
		{ { 0xed, 0x01 }, FIELD_LEN, ALG_EDDSA },
		{ { 0xe7, 0x01 }, FIELD_LEN + 1, ALG_ES256K },
		{ { 0x80, 0x24 }, FIELD_LEN + 1, ALG_ES256 },
	};
	uint8_t bytes[MULTIBASE_BYTES_MAX];
	struct err ignored;
	size_t len;

	if (!slice_starts_with(text, "z") || !multibase_decode(text, bytes, &len, &ignored))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (len != 2 + kinds[i].len || memcmp(bytes, kinds[i].codec, 2) != 0)
			continue;
		*out = (struct public_key){ .alg = kinds[i].alg,
					    .material =
						    arena_copy(mem, SLICE_OF(bytes + 2, len - 2)) };
		return true;
	}
	return false;
}

bool public_key_from_base58(struct slice type, struct slice text, struct arena *mem,
			    struct public_key *out)
{
	static const struct {
		const char *type;
		enum signature_alg alg;
	} kinds[] = {
		{ "Ed25519VerificationKey2018", ALG_EDDSA },
		{ "EcdsaSecp256k1VerificationKey2019", ALG_ES256K },
		{ "Secp256k1VerificationKey2018", ALG_ES256K },
		{ "EcdsaSecp256r1VerificationKey2019", ALG_ES256 },
		{ "P256Key2021", ALG_ES256 },
	};
	uint8_t bytes[MULTIBASE_BYTES_MAX];
	struct err ignored;
	size_t len;

	if (text.len == 0 || !multibase_decode_digits('z', text, bytes, &len, &ignored))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (!slice_eq_str(type, kinds[i].type))
			continue;
		*out = (struct public_key){ .alg = kinds[i].alg,
					    .material = arena_copy(mem, SLICE_OF(bytes, len)) };
		return out->alg == ALG_EDDSA ? len == FIELD_LEN
					     : len == 1 + FIELD_LEN || len == 1 + 2 * FIELD_LEN;
	}
	return false;
}

/* ---- verifying -------------------------------------------------------------------------- */

static EVP_PKEY *from_params(const char *type, OSSL_PARAM_BLD *builder)
{
	CLEANUP(EVP_PKEY_CTX_free) EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
	CLEANUP(OSSL_PARAM_free) OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
	EVP_PKEY *pkey = NULL;

	if (ctx && params && EVP_PKEY_fromdata_init(ctx) == 1)
		EVP_PKEY_fromdata(ctx, &pkey, EVP_PKEY_PUBLIC_KEY, params);
	return pkey;
}

static EVP_PKEY *load_rsa(const struct public_key *key)
{
	CLEANUP(OSSL_PARAM_BLD_free) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	CLEANUP(BN_free) BIGNUM *n = BN_bin2bn(key->material.ptr, (int)key->material.len, NULL);
	CLEANUP(BN_free) BIGNUM *e = BN_bin2bn(key->exponent.ptr, (int)key->exponent.len, NULL);

	if (!builder || !n || !e || !OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) ||
	    !OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e))
		return NULL;
	return from_params("RSA", builder);
}

/* Importing the point checks that it is on the curve. */
static EVP_PKEY *load_ec(const struct public_key *key)
{
	CLEANUP(OSSL_PARAM_BLD_free) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	const char *curve = key->alg == ALG_ES256   ? "P-256"
			    : key->alg == ALG_ES384 ? "P-384"
						    : "secp256k1";

	if (!builder ||
	    !OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) ||
	    !OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, key->material.ptr,
					      key->material.len))
		return NULL;
	return from_params("EC", builder);
}

static const EVP_MD *hash_of(enum signature_alg alg)
{
	if (alg == ALG_RS384 || alg == ALG_ES384)
		return EVP_sha384();
	if (alg == ALG_RS512)
		return EVP_sha512();
	return alg == ALG_EDDSA ? NULL : EVP_sha256();
}

static bool verify_with(EVP_PKEY *loaded, enum signature_alg alg, struct slice message,
			struct slice signature)
{
	CLEANUP(EVP_PKEY_free) EVP_PKEY *pkey = loaded;
	CLEANUP(EVP_MD_CTX_free) EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	EVP_PKEY_CTX *options;

	if (!pkey || !ctx || EVP_DigestVerifyInit(ctx, &options, hash_of(alg), NULL, pkey) != 1)
		return false;
	if (alg == ALG_PS256 &&
	    (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) != 1 ||
	     EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) != 1))
		return false;
	return EVP_DigestVerify(ctx, signature.ptr, signature.len, message.ptr, message.len) == 1;
}

static bool verify_ecdsa(const struct public_key *key, struct slice message, struct slice raw)
{
	CLEANUP(ECDSA_SIG_free) ECDSA_SIG *sig = ECDSA_SIG_new();
	const size_t len = field_len(key->alg);
	uint8_t der[2 * P384_LEN + 16], *end = der;

	if (!sig || raw.len != 2 * len ||
	    !ECDSA_SIG_set0(sig, BN_bin2bn(raw.ptr, (int)len, NULL),
			    BN_bin2bn(raw.ptr + len, (int)len, NULL)) ||
	    i2d_ECDSA_SIG(sig, &end) <= 0)
		return false;
	return verify_with(load_ec(key), key->alg, message, SLICE_OF(der, (size_t)(end - der)));
}

bool public_key_verify(const struct public_key *key, struct slice message, struct slice signature)
{
	bool ok;

	if (key->alg == ALG_EDDSA)
		ok = verify_with(EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL,
							     key->material.ptr, key->material.len),
				 key->alg, message, signature);
	else if (key->alg == ALG_RS256 || key->alg == ALG_RS384 || key->alg == ALG_RS512 ||
		 key->alg == ALG_PS256)
		ok = verify_with(load_rsa(key), key->alg, message, signature);
	else
		ok = verify_ecdsa(key, message, signature);
	ERR_clear_error();
	return ok;
}
