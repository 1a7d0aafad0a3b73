#include "service/follows/ipns_key.h"

#include <assert.h>
#include <nettle/eddsa.h>

#include "dag/protobuf_wire.h"
#include "model/time_text.h"

/* libp2p's messages PublicKey and PrivateKey, of type Ed25519, up to their data. */
#define PUBLIC_HEAD  "\x08\x01\x12\x20"
#define PRIVATE_HEAD "\x08\x01\x12\x40"

#define SIGNATURE_PREFIX "ipns-signature:"

/* ---- keys ---- */

static void add_public_key(struct buf *out, const struct ipns_key *key)
{
	ed25519_sha512_public_key(buf_reserve(out, IPNS_KEY_LEN), key->seed);
	out->len += IPNS_KEY_LEN;
}

struct ipns_name ipns_key_name(const struct ipns_key *key)
{
	CLEANUP(buf_free) struct buf id = { 0 };

	buf_add_slice(&id, SLICE_LIT("\x00\x24" PUBLIC_HEAD)); /* an identity multihash */
	add_public_key(&id, key);
	return ipns_name_of_peer(buf_slice(&id));
}

struct slice ipns_key_export(const struct ipns_key *key, struct arena *mem)
{
	CLEANUP(buf_free) struct buf file = { 0 };

	buf_add_str(&file, PRIVATE_HEAD);
	buf_add(&file, key->seed, IPNS_KEY_LEN);
	add_public_key(&file, key);
	return arena_copy(mem, buf_slice(&file));
}

/* ---- records ---- */

enum cbor_type { CBOR_NUMBER = 0, CBOR_BYTES = 2, CBOR_TEXT = 3, CBOR_MAP = 5 };
enum record_field {
	VALUE = 1,
	SIGNATURE_V1,
	VALIDITY_TYPE,
	VALIDITY,
	SEQUENCE,
	TTL,
	PUBLIC_KEY,
	SIGNATURE_V2,
	DATA
};

struct entry {
	struct slice value, validity;
	uint64_t sequence, ttl_ns;
};

/* DAG-CBOR requires the shortest form. */
static void add_head(struct buf *out, enum cbor_type type, uint64_t number)
{
	unsigned power = 0;

	if (number < 24) {
		buf_add_byte(out, (uint8_t)(type << 5 | number));
		return;
	}
	while (power < 3 && number >> (8U << power) != 0)
		power++;
	buf_add_byte(out, (uint8_t)(type << 5 | (24 + power)));
	for (unsigned i = 1U << power; i-- > 0;)
		buf_add_byte(out, (uint8_t)(number >> 8 * i));
}

static void add_member(struct buf *out, const char *name, enum cbor_type type, uint64_t number)
{
	add_head(out, CBOR_TEXT, strlen(name));
	buf_add_str(out, name);
	add_head(out, type, number);
}

/* The members are ordered by length, and then by name. */
static void add_data(struct buf *out, const struct entry *e)
{
	add_head(out, CBOR_MAP, 5);
	add_member(out, "TTL", CBOR_NUMBER, e->ttl_ns);
	add_member(out, "Value", CBOR_BYTES, e->value.len);
	buf_add_slice(out, e->value);
	add_member(out, "Sequence", CBOR_NUMBER, e->sequence);
	add_member(out, "Validity", CBOR_BYTES, e->validity.len);
	buf_add_slice(out, e->validity);
	add_member(out, "ValidityType", CBOR_NUMBER, 0);
}

static void add_signature(struct buf *out, enum record_field field, const struct ipns_key *key,
			  struct slice message)
{
	uint8_t public_key[IPNS_KEY_LEN], signature[ED25519_SIGNATURE_SIZE];

	ed25519_sha512_public_key(public_key, key->seed);
	ed25519_sha512_sign(public_key, key->seed, message.len, message.ptr, signature);
	wire_add_bytes(out, field, SLICE_OF(signature, sizeof(signature)));
}

/* Like Kubo, it also writes the fields of version 1, which older DHT servers require. */
static void add_record(struct buf *out, const struct ipns_key *key, const struct entry *e)
{
	CLEANUP(buf_free) struct buf message = { 0 };

	wire_add_bytes(out, VALUE, e->value);
	buf_printf(&message, "%.*s%.*sEOL", SLICE_FMT(e->value), SLICE_FMT(e->validity));
	add_signature(out, SIGNATURE_V1, key, buf_slice(&message));
	wire_add_number(out, VALIDITY_TYPE, 0);
	wire_add_bytes(out, VALIDITY, e->validity);
	wire_add_number(out, SEQUENCE, e->sequence);
	wire_add_number(out, TTL, e->ttl_ns);
	message.len = 0;
	buf_add_str(&message, SIGNATURE_PREFIX);
	add_data(&message, e);
	add_signature(out, SIGNATURE_V2, key, buf_slice(&message));
	buf_drop(&message, strlen(SIGNATURE_PREFIX));
	wire_add_bytes(out, DATA, buf_slice(&message));
}

struct signed_record ipns_key_sign(const struct ipns_key *key, const struct cid *target,
				   int64_t sequence, int64_t now_us, struct arena *mem)
{
	struct signed_record out = { .ttl_us = IPNS_TTL_US,
				     .valid_until = now_us + IPNS_LIFETIME_US };
	char cid[CID_TEXT_MAX], validity[TIME_TEXT_MAX];
	CLEANUP(buf_free) struct buf record = { 0 };

	assert(sequence >= 0);
	cid_text(target, 0, cid);
	time_text_us(out.valid_until, validity);
	add_record(&record, key,
		   &(struct entry){ .value = slice_str(arena_printf(mem, "/ipfs/%s", cid)),
				    .validity = slice_str(validity),
				    .sequence = (uint64_t)sequence,
				    .ttl_ns = IPNS_TTL_US * 1000 });
	out.bytes = arena_copy(mem, buf_slice(&record));
	return out;
}
