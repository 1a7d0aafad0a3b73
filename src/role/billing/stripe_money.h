/*
 * stripe_money.h -- the amounts of an invoice at Stripe, in both directions; private to stripe.c.
 *
 * Our credit notes and manual payments are tagged with our id there, so each is sent once, and none
 * comes back as a second one.
 */
#pragma once

#include "role/billing/stripe_api.h"

#define STRIPE_SETTLED "pinfold_settled" /* in the metadata: it was not paid through Stripe */

struct stripe_attempts {
	bool pending, failed;
};

/* Sets the amounts of call->report from Stripe's invoice. */
bool stripe_read_money(struct provider_call *call, const json_t *theirs,
		       struct stripe_attempts *out, struct err *err) MUST_CHECK;

/* Sends the credit notes and partial manual payments that Stripe lacks, and keeps *theirs current. */
bool stripe_send_money(struct provider_call *call, json_t **theirs, struct err *err) MUST_CHECK;

/* Ends the collection of an invoice that cannot be voided, because a part of it was paid. */
bool stripe_cancel_rest(struct provider_call *call, json_t **theirs, struct err *err) MUST_CHECK;
