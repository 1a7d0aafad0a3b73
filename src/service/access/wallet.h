/*
 * wallet.h -- sign-in by challenge and response for DIDs and wallets.
 *
 * A nonce carries its expiry and a MAC, so issuing one writes nothing.  Using one creates a document
 * by compare-and-set, so it works once across all servers.
 */
#pragma once

#include "auth/sign_in_message.h"
#include "service/access/access.h"

#define WALLET_NONCE_US (5 * US_PER_MIN)

/* Whether the service has the public URL that messages must name. */
bool wallet_enabled(const struct access *access);

/* Fills everything of a new challenge but its DID. */
void wallet_challenge(struct access *access, struct arena *mem, struct sign_in_message *out);

struct wallet_proof {
	struct slice text, signature;
	struct sign_in_message message; /* parsed from `text` */
	struct slice owner;             /* to act for; empty: the DID's default */
};

/* Checks the message, the signature and that the DID may sign in.  Changes nothing. */
bool wallet_verify(struct access *access, const struct wallet_proof *proof, struct arena *mem,
		   struct authentication *out, struct err *err) MUST_CHECK;

/* Uses up the nonce of a verified proof, and registers its DID if that is new.  Sets
 * auth->refused if the nonce was used meanwhile. */
bool wallet_commit(struct access *access, const struct wallet_proof *proof, struct arena *mem,
		   struct authentication *auth, struct err *err) MUST_CHECK;
