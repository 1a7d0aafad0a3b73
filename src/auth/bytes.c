#include "auth/bytes.h"

#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/chacha-poly1305.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/sha2.h>

#define NONCE_LEN CHACHA_POLY1305_NONCE_SIZE
#define TAG_LEN   CHACHA_POLY1305_DIGEST_SIZE

struct digest digest_of_parts(const struct slice *parts, size_t n)
{
	struct sha256_ctx ctx;
	struct digest out;

	sha256_init(&ctx);
	for (size_t i = 0; i < n; i++)
		if (parts[i].len > 0)
			sha256_update(&ctx, parts[i].len, parts[i].ptr);
	sha256_digest(&ctx, DIGEST_LEN, out.bytes);
	return out;
}

struct digest digest_keyed(const struct digest *key, struct slice bytes)
{
	struct hmac_sha256_ctx ctx;
	struct digest out;

	hmac_sha256_set_key(&ctx, DIGEST_LEN, key->bytes);
	if (bytes.len > 0)
		hmac_sha256_update(&ctx, bytes.len, bytes.ptr);
	hmac_sha256_digest(&ctx, DIGEST_LEN, out.bytes);
	return out;
}

bool secret_eq(struct slice a, struct slice b)
{
	return a.len == b.len && memeql_sec(a.ptr, b.ptr, a.len);
}

const char *seal(const struct digest *key, struct slice plain, struct rand *rand, struct arena *mem)
{
	size_t len = NONCE_LEN + plain.len + TAG_LEN;
	uint8_t *box = arena_alloc(mem, len);
	struct chacha_poly1305_ctx ctx;

	rand_fill(rand, box, NONCE_LEN);
	chacha_poly1305_set_key(&ctx, key->bytes);
	chacha_poly1305_set_nonce(&ctx, box);
	chacha_poly1305_encrypt(&ctx, plain.len, box + NONCE_LEN, plain.ptr);
	chacha_poly1305_digest(&ctx, TAG_LEN, box + NONCE_LEN + plain.len);
	return base64url_text(SLICE_OF(box, len), mem);
}

bool unseal(const struct digest *key, struct slice text, struct arena *mem, struct slice *out)
{
	struct chacha_poly1305_ctx ctx;
	uint8_t tag[TAG_LEN], *plain;
	struct slice box;
	size_t len;

	if (!base64url_parse(text, mem, &box) || box.len < NONCE_LEN + TAG_LEN)
		return false;
	len = box.len - NONCE_LEN - TAG_LEN;
	plain = arena_alloc(mem, len + 1);
	chacha_poly1305_set_key(&ctx, key->bytes);
	chacha_poly1305_set_nonce(&ctx, box.ptr);
	chacha_poly1305_decrypt(&ctx, len, plain, box.ptr + NONCE_LEN);
	chacha_poly1305_digest(&ctx, TAG_LEN, tag);
	if (!memeql_sec(tag, box.ptr + NONCE_LEN + len, TAG_LEN))
		return false;
	*out = SLICE_OF(plain, len);
	return true;
}

const char *base64url_text(struct slice bytes, struct arena *mem)
{
	char *text = arena_alloc(mem, BASE64_ENCODE_RAW_LENGTH(bytes.len) + 1);

	base64_encode_raw(text, bytes.len, bytes.ptr);
	for (char *c = text; (c = strpbrk(c, "+/=")); c++)
		*c = *c == '+' ? '-' : *c == '/' ? '_' : '\0';
	return text;
}

/* Nettle also accepts padding and white space, so the result must encode to the same text. */
bool base64url_parse(struct slice text, struct arena *mem, struct slice *out)
{
	uint8_t *bytes = arena_alloc(mem, BASE64_DECODE_LENGTH(text.len) + 1);
	struct base64_decode_ctx decoder;
	size_t n;

	base64url_decode_init(&decoder);
	if (!base64_decode_update(&decoder, &n, bytes, text.len, (const char *)text.ptr))
		return false;
	if (!slice_eq_str(text, base64url_text(SLICE_OF(bytes, n), mem)))
		return false;
	*out = SLICE_OF(bytes, n);
	return true;
}

const char *hex_text(struct slice bytes, struct arena *mem)
{
	char *text = arena_alloc(mem, 2 * bytes.len + 1);

	base16_encode_update(text, bytes.len, bytes.ptr);
	return text;
}

const char *hex_random(struct rand *rand, size_t n, struct arena *mem)
{
	uint8_t *bytes = arena_alloc(mem, n);

	rand_fill(rand, bytes, n);
	return hex_text(SLICE_OF(bytes, n), mem);
}
