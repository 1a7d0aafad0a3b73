/* signature.h -- HMAC signatures of webhooks, in the Standard Webhooks and Stripe formats.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "base/rand.h"

#define SIGNATURE_TOLERANCE_S 300

/* A new Standard Webhooks secret: "whsec_" and 24 random bytes in base64. */
const char *webhook_secret_new(struct rand *rand, struct arena *mem);

struct signed_message {
	struct slice id, timestamp; /* the headers webhook-id and webhook-timestamp */
	struct slice body;
};

/* The header webhook-signature, or NULL if the secret is not "whsec_" and base64. */
const char *webhook_sign(struct slice secret, const struct signed_message *message,
			 struct arena *mem);

/* ERR_DENIED unless one signature in the header is right and the timestamp is recent. */
bool webhook_verify(struct slice secret, const struct signed_message *message, struct slice header,
		    int64_t now_s, struct err *err) MUST_CHECK;

/* The same for the header Stripe-Signature. */
bool stripe_verify(struct slice secret, struct slice body, struct slice header, int64_t now_s,
		   struct err *err) MUST_CHECK;
