#include "auth/ethereum.h"

#include <ctype.h>
#include <nettle/sha3.h>
#include <secp256k1_recovery.h>

#include "base/buf.h"

#define RATE          SHA3_256_BLOCK_SIZE
#define SIGNATURE_LEN 65
#define POINT_LEN     65

static void absorb(struct sha3_state *state, size_t at, uint8_t byte)
{
	state->a[at / 8] ^= (uint64_t)byte << at % 8 * 8;
}

struct digest keccak256(struct slice bytes)
{
	struct sha3_state state = { 0 };
	struct digest out;

	for (size_t i = 0; i < bytes.len; i++) {
		absorb(&state, i % RATE, bytes.ptr[i]);
		if ((i + 1) % RATE == 0)
			sha3_permute(&state);
	}
	absorb(&state, bytes.len % RATE, 0x01);
	absorb(&state, RATE - 1, 0x80);
	sha3_permute(&state);
	for (size_t i = 0; i < DIGEST_LEN; i++)
		out.bytes[i] = (uint8_t)(state.a[i / 8] >> i % 8 * 8);
	return out;
}

bool eth_address_parse(struct slice text, struct eth_address *out)
{
	return slice_starts_with(text, "0x") &&
	       hex_parse(SLICE_OF(text.ptr + 2, text.len - 2), out->bytes, ETH_ADDRESS_LEN);
}

const char *eth_address_text(const struct eth_address *address, struct arena *mem)
{
	char *text =
		arena_printf(mem, "0x%s", hex_text(SLICE_OF(address->bytes, ETH_ADDRESS_LEN), mem));
	struct digest hash = keccak256(slice_str(text + 2));

	for (size_t i = 0; text[2 + i]; i++)
		if (hash.bytes[i / 2] & (i % 2 ? 0x08 : 0x80))
			text[2 + i] = (char)toupper(text[2 + i]);
	return text;
}

static struct digest personal_hash(struct slice message)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	buf_printf(&text, "%cEthereum Signed Message:\n%zu", 0x19, message.len);
	buf_add_slice(&text, message);
	return keccak256(buf_slice(&text));
}

bool eth_recover(struct slice message, struct slice signature, struct eth_address *out)
{
	const secp256k1_context *ctx = secp256k1_context_static;
	secp256k1_ecdsa_recoverable_signature recoverable;
	struct digest hash = personal_hash(message);
	secp256k1_ecdsa_signature plain;
	uint8_t point[POINT_LEN], v;
	size_t len = sizeof(point);
	secp256k1_pubkey key;

	if (signature.len != SIGNATURE_LEN)
		return false;
	v = signature.ptr[SIGNATURE_LEN - 1];
	v -= v >= 27 ? 27 : 0;
	if (v > 1 ||
	    !secp256k1_ecdsa_recoverable_signature_parse_compact(ctx, &recoverable, signature.ptr,
								 v) ||
	    !secp256k1_ecdsa_recoverable_signature_convert(ctx, &plain, &recoverable) ||
	    secp256k1_ecdsa_signature_normalize(ctx, NULL, &plain) ||
	    !secp256k1_ecdsa_recover(ctx, &key, &recoverable, hash.bytes) ||
	    !secp256k1_ec_pubkey_serialize(ctx, point, &len, &key, SECP256K1_EC_UNCOMPRESSED))
		return false;
	hash = keccak256(SLICE_OF(point + 1, POINT_LEN - 1));
	memcpy(out->bytes, hash.bytes + DIGEST_LEN - ETH_ADDRESS_LEN, ETH_ADDRESS_LEN);
	return true;
}
