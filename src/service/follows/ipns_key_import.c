#include "service/follows/ipns_key_import.h"

#include <nettle/base64.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/text_input.h"

#define HEAD_LEN   4 /* of libp2p's message PrivateKey, up to its data */
#define EXPORT_LEN (HEAD_LEN + 2 * IPNS_KEY_LEN)
#define FILE_MAX   16384

struct reading {
	struct ipns_key *key;
	const char *other_type; /* of a key that was recognised, but is not Ed25519 */
};

static bool read_protobuf(struct slice file, struct reading *r)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (file.len > HEAD_LEN && memcmp(file.ptr, "\x08\x00\x12", 3) == 0)
		r->other_type = "RSA";
	if (slice_starts_with(file, "\x08\x02\x12"))
		r->other_type = "secp256k1";
	if (slice_starts_with(file, "\x08\x03\x12"))
		r->other_type = "ECDSA";
	if (file.len != EXPORT_LEN)
		return false;
	memcpy(r->key->seed, file.ptr + HEAD_LEN, IPNS_KEY_LEN);
	return slice_eq(file, ipns_key_export(r->key, mem));
}

static bool read_pkcs8(const uint8_t *der, long len, struct reading *r)
{
	PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &der, len);
	const ASN1_OBJECT *algorithm = NULL;
	size_t seed_len = IPNS_KEY_LEN;
	int type = NID_undef;
	EVP_PKEY *key;
	bool ok;

	if (info && PKCS8_pkey_get0(&algorithm, NULL, NULL, NULL, info) == 1)
		type = OBJ_obj2nid(algorithm);
	if (type == EVP_PKEY_RSA || type == EVP_PKEY_EC)
		r->other_type = type == EVP_PKEY_RSA ? "RSA" : "ECDSA";
	key = type == EVP_PKEY_ED25519 ? EVP_PKCS82PKEY(info) : NULL;
	ok = key && EVP_PKEY_get_raw_private_key(key, r->key->seed, &seed_len) == 1;
	EVP_PKEY_free(key);
	PKCS8_PRIV_KEY_INFO_free(info);
	return ok;
}

/* PEM_read_bio_PrivateKey() would run the key derivation of an encrypted file, at any cost that it names. */
static bool read_pem(struct slice file, struct reading *r)
{
	BIO *text = BIO_new_mem_buf(file.ptr, (int)file.len);
	char *label = NULL, *header = NULL;
	uint8_t *der = NULL;
	bool ok = false;
	long der_len;

	if (text && PEM_read_bio(text, &label, &header, &der, &der_len) == 1) {
		if (strcmp(label, PEM_STRING_RSA) == 0)
			r->other_type = "RSA";
		ok = strcmp(label, PEM_STRING_PKCS8INF) == 0 && read_pkcs8(der, der_len, r);
	}
	OPENSSL_free(label);
	OPENSSL_free(header);
	OPENSSL_free(der);
	BIO_free(text);
	ERR_clear_error();
	return ok;
}

/* Line breaks are skipped, and padding is optional. */
static bool read_base64(struct slice text, struct reading *r)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	uint8_t *room = buf_reserve(&bytes, BASE64_DECODE_LENGTH(text.len) + 1);
	struct base64_decode_ctx decoder;

	base64_decode_init(&decoder);
	if (!base64_decode_update(&decoder, &bytes.len, room, text.len, (const char *)text.ptr))
		return false;
	return read_protobuf(buf_slice(&bytes), r) || read_pem(buf_slice(&bytes), r);
}

static bool read_text(struct slice file, struct reading *r)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	text_normalize(file, &text);
	return read_pem(buf_slice(&text), r) || read_base64(buf_slice(&text), r);
}

bool ipns_key_import(struct slice file, struct ipns_key *out, struct err *err)
{
	struct reading r = { .key = out };

	if (file.len <= FILE_MAX && (read_protobuf(file, &r) || read_text(file, &r)))
		return true;
	if (r.other_type)
		return err_set(err, ERR_INVALID,
			       "the file has a key of type %s, but a site needs an Ed25519 key",
			       r.other_type);
	return err_set(err, ERR_INVALID,
		       "the file is not an Ed25519 key as `ipfs key export` writes it");
}
