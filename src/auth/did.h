/* did.h -- decentralised identifiers, and the keys that authenticate them.  Pure. */
#pragma once

#include "auth/ethereum.h"
#include "auth/public_key.h"

enum did_kind {
	DID_KEY,      /* did:key with Ed25519, secp256k1 or P-256 */
	DID_ETHEREUM, /* did:pkh:eip155 */
	DID_SOLANA,   /* did:pkh:solana; the address is an Ed25519 key */
	DID_OTHER,    /* needs a resolver */
};

struct did {
	enum did_kind kind;
	const char *text; /* canonical: an Ethereum address is in lower case */
	struct slice chain,
		account;            /* of did:pkh: "eip155:1", and the address as wallets show it */
	struct public_key key;      /* DID_KEY, DID_SOLANA */
	struct eth_address address; /* DID_ETHEREUM */
};

/* Reads a DID without path, query or fragment into `mem`.  ERR_INVALID. */
bool did_parse(struct slice text, struct arena *mem, struct did *out, struct err *err) MUST_CHECK;

/* Checks a signature of a DID that holds its own key or address; false for DID_OTHER. */
bool did_verify(const struct did *did, struct slice message, struct slice signature) MUST_CHECK;

/* The keys under `authentication` in a DID document or resolution result.  ERR_INVALID if the
 * document is malformed, deactivated or about another DID. */
bool did_document_keys(struct slice text, const char *did, struct arena *mem,
		       struct public_key **keys, size_t *n, struct err *err) MUST_CHECK;
