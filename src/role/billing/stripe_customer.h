/* stripe_customer.h -- creates an owner's customer at Stripe, and sends it the details that change. */
#pragma once

#include "role/billing/provider.h"

/* The escaped id of the customer of the call's invoice, which is created if there is none. */
bool stripe_need_customer(struct provider_call *call, const char **out, struct err *err) MUST_CHECK;

/* Sends the unsent details of the call's account, if it has any.  The call needs no invoice. */
bool stripe_update_customer(const struct provider_call *call, struct slice owner,
			    struct err *err) MUST_CHECK;
