#include "auth/did.h"

#include <ctype.h>

#include "auth/roles.h"
#include "model/excerpt.h"
#include "model/multibase.h"

#define ED25519_LEN 32
#define KEYS_MAX    16

static bool is_did(struct slice text)
{
	struct slice rest = text, scheme = slice_cut(&rest, ':'), method = slice_cut(&rest, ':');

	if (text.len > SUBJECT_MAX || !slice_eq_str(scheme, "did") || method.len == 0 ||
	    rest.len == 0 || slice_ends_with(rest, ":"))
		return false;
	for (size_t i = 0; i < method.len; i++)
		if (!islower(method.ptr[i]) && !isdigit(method.ptr[i]))
			return false;
	for (size_t i = 0; i < rest.len; i++)
		if (!isalnum(rest.ptr[i]) && !slice_count(SLICE_LIT(".-_:%"), rest.ptr[i]))
			return false;
	return true;
}

static bool is_chain_number(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isdigit(text.ptr[i]))
			return false;
	return text.len > 0 && text.ptr[0] != '0';
}

static bool parse_account(struct slice rest, struct arena *mem, struct did *did)
{
	const uint8_t *start = rest.ptr;
	struct slice family = slice_cut(&rest, ':'), reference = slice_cut(&rest, ':');
	uint8_t key[MULTIBASE_BYTES_MAX];
	struct err ignored;
	size_t len;

	if (reference.len == 0)
		return false;
	did->chain = SLICE_OF(start, family.len + 1 + reference.len);
	if (slice_eq_str(family, "eip155")) {
		if (!is_chain_number(reference) || !eth_address_parse(rest, &did->address))
			return false;
		did->kind = DID_ETHEREUM;
		did->account = slice_str(eth_address_text(&did->address, mem));
		did->text =
			arena_printf(mem, "did:pkh:%.*s:0x%s", SLICE_FMT(did->chain),
				     hex_text(SLICE_OF(did->address.bytes, ETH_ADDRESS_LEN), mem));
		return true;
	}
	if (!slice_eq_str(family, "solana") ||
	    !multibase_decode_digits('z', rest, key, &len, &ignored) || len != ED25519_LEN)
		return false;
	did->kind = DID_SOLANA;
	did->account = rest;
	did->key = (struct public_key){ .alg = ALG_EDDSA,
					.material = arena_copy(mem, SLICE_OF(key, len)) };
	return true;
}

bool did_parse(struct slice text, struct arena *mem, struct did *out, struct err *err)
{
	struct slice rest, method;

	if (!is_did(text))
		return err_set(
			err, ERR_INVALID,
			"\"%s\" is not a DID of at most %d characters, such as did:key:z6Mk...",
			excerpt(text).text, SUBJECT_MAX);
	rest = arena_copy(mem, text);
	*out = (struct did){ .kind = DID_OTHER, .text = (const char *)rest.ptr };
	slice_cut(&rest, ':');
	method = slice_cut(&rest, ':');
	if (slice_eq_str(method, "key")) {
		out->kind = DID_KEY;
		return public_key_from_multibase(rest, mem, &out->key) ||
		       err_set(err, ERR_INVALID,
			       "a did:key must hold an Ed25519, secp256k1 or P-256 key");
	}
	return !slice_eq_str(method, "pkh") || parse_account(rest, mem, out) ||
	       err_set(err, ERR_INVALID,
		       "a did:pkh must be did:pkh:eip155:CHAIN:0xADDRESS or "
		       "did:pkh:solana:CHAIN:ADDRESS");
}

bool did_verify(const struct did *did, struct slice message, struct slice signature)
{
	struct eth_address signer;

	if (did->kind == DID_ETHEREUM)
		return eth_recover(message, signature, &signer) &&
		       memcmp(signer.bytes, did->address.bytes, ETH_ADDRESS_LEN) == 0;
	return did->kind != DID_OTHER && public_key_verify(&did->key, message, signature);
}

/* "#key-1" and "did:...#key-1" name the same method. */
static struct slice relative_id(const json_t *id, const char *did)
{
	struct slice text = json_slice(id);
	size_t n = strlen(did);

	return slice_starts_with(text, did) ? SLICE_OF(text.ptr + n, text.len - n) : text;
}

static const json_t *find_method(const json_t *document, const json_t *entry, const char *did)
{
	const json_t *methods = json_object_get(document, "verificationMethod");

	for (size_t i = 0; json_is_string(entry) && i < json_array_size(methods); i++) {
		const json_t *method = json_array_get(methods, i);

		if (slice_eq(relative_id(json_object_get(method, "id"), did),
			     relative_id(entry, did)))
			return method;
	}
	return entry;
}

bool did_document_keys(struct slice text, const char *did, struct arena *mem,
		       struct public_key **keys, size_t *n, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const json_t *document, *entries, *metadata;

	if (!json_parse(text, &(struct json_limits){ 0 }, &doc, err))
		return false;
	metadata = json_object_get(json_root(doc), "didDocumentMetadata");
	document = json_object_get(json_root(doc), "didDocument");
	if (!document)
		document = json_root(doc);
	if (!slice_eq_str(json_slice(json_object_get(document, "id")), did) ||
	    json_is_true(json_object_get(metadata, "deactivated")))
		return err_set(err, ERR_INVALID,
			       "the DID document is deactivated or describes another DID");
	entries = json_object_get(document, "authentication");
	*keys = arena_new_array(mem, struct public_key, KEYS_MAX);
	*n = 0;
	for (size_t i = 0; i < json_array_size(entries) && i < KEYS_MAX; i++) {
		const json_t *method = find_method(document, json_array_get(entries, i), did);

		*n += public_key_from_jwk(json_object_get(method, "publicKeyJwk"), mem,
					  &(*keys)[*n]) ||
		      public_key_from_multibase(
			      json_slice(json_object_get(method, "publicKeyMultibase")), mem,
			      &(*keys)[*n]) ||
		      public_key_from_base58(json_slice(json_object_get(method, "type")),
					     json_slice(json_object_get(method, "publicKeyBase58")),
					     mem, &(*keys)[*n]);
	}
	return true;
}
