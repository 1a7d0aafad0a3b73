#include "auth/signature.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>

#include "auth/bytes.h"
#include "base/buf.h"

#define SECRET_PREFIX "whsec_"
#define SECRET_MAX    128

static const char *base64_text(struct slice bytes, struct arena *mem)
{
	uint8_t *text = arena_alloc(mem, bytes.len / 3 * 4 + 5);

	EVP_EncodeBlock(text, bytes.ptr, (int)bytes.len);
	return (const char *)text;
}

const char *webhook_secret_new(struct rand *rand, struct arena *mem)
{
	uint8_t key[24];

	rand_fill(rand, key, sizeof(key));
	return arena_printf(mem, SECRET_PREFIX "%s", base64_text(SLICE_OF(key, sizeof(key)), mem));
}

/* HMAC-SHA256 of `prefix` followed by `body`. */
static struct digest mac(struct slice key, const char *prefix, struct slice body)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct digest out;

	buf_add_str(&text, prefix);
	buf_add_slice(&text, body);
	if (!HMAC(EVP_sha256(), key.ptr, (int)key.len, text.ptr, text.len, out.bytes, NULL))
		abort();
	return out;
}

const char *webhook_sign(struct slice secret, const struct signed_message *m, struct arena *mem)
{
	const size_t skip = strlen(SECRET_PREFIX);
	uint8_t key[SECRET_MAX];
	struct digest digest;
	int len;

	if (!slice_starts_with(secret, SECRET_PREFIX) || secret.len > SECRET_MAX)
		return NULL;
	len = EVP_DecodeBlock(key, secret.ptr + skip, (int)(secret.len - skip));
	if (len <= 0)
		return NULL;
	len -= slice_ends_with(secret, "=") + slice_ends_with(secret, "==");
	digest = mac(SLICE_OF(key, (size_t)len),
		     arena_printf(mem, "%.*s.%.*s.", SLICE_FMT(m->id), SLICE_FMT(m->timestamp)),
		     m->body);
	return arena_printf(mem, "v1,%s", base64_text(digest_slice(&digest), mem));
}

/* -1 unless the text is a number of at most 18 digits. */
static int64_t seconds_of(struct slice text)
{
	int64_t n = 0;

	if (text.len == 0 || text.len > 18)
		return -1;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return -1;
		n = n * 10 + (text.ptr[i] - '0');
	}
	return n;
}

/* Whether one item of the list is the expected signature, and the timestamp is recent. */
static bool accept(struct slice list, uint8_t separator, const char *expected,
		   struct slice timestamp, int64_t now_s, struct err *err)
{
	bool found = false;
	const int64_t seconds = seconds_of(timestamp);

	while (expected && list.len > 0)
		found |= secret_eq(slice_cut(&list, separator), slice_str(expected));
	if (!found)
		return err_set(err, ERR_DENIED, "the signature is missing or wrong");
	if (seconds < 0 || seconds < now_s - SIGNATURE_TOLERANCE_S ||
	    seconds > now_s + SIGNATURE_TOLERANCE_S)
		return err_set(err, ERR_DENIED,
			       "the signed timestamp is more than %d s from this server's clock",
			       SIGNATURE_TOLERANCE_S);
	return true;
}

bool webhook_verify(struct slice secret, const struct signed_message *message, struct slice header,
		    int64_t now_s, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return accept(header, ' ', webhook_sign(secret, message, mem), message->timestamp, now_s,
		      err);
}

bool stripe_verify(struct slice secret, struct slice body, struct slice header, int64_t now_s,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice timestamp = SLICE_LIT("");
	const char *expected = NULL;

	for (struct slice rest = header; rest.len > 0;) {
		struct slice value = slice_cut(&rest, ',');

		if (slice_eq_str(slice_cut(&value, '='), "t"))
			timestamp = value;
	}
	if (secret.len > 0) {
		struct digest digest =
			mac(secret, arena_printf(mem, "%.*s.", SLICE_FMT(timestamp)), body);

		expected = arena_printf(mem, "v1=%s", hex_text(digest_slice(&digest), mem));
	}
	return accept(header, ',', expected, timestamp, now_s, err);
}
