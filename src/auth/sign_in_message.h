/*
 * sign_in_message.h -- the text that a wallet signs to sign in.  Pure.
 *
 * For Ethereum accounts this is ERC-4361 (Sign-In with Ethereum).  Solana accounts use the same
 * grammar, as CAIP-122 describes.  Other DIDs stand in place of the address and have no chain.
 */
#pragma once

#include "auth/did.h"

#define SIGN_IN_MESSAGE_MAX 4096

struct sign_in_message {
	struct did did;
	struct slice scheme; /* empty if the message names none */
	struct slice domain, uri, nonce;
	int64_t issued_at, expires_at, not_before; /* us; the last two are 0 if absent */
};

/* Parses strictly; slices point into `text`.  ERR_INVALID names the line that is wrong. */
bool sign_in_message_parse(struct slice text, struct arena *mem, struct sign_in_message *out,
			   struct err *err) MUST_CHECK;

/* The text of a message with an expiry, and without a scheme or `not_before`. */
const char *sign_in_message_text(const struct sign_in_message *message, struct arena *mem);
