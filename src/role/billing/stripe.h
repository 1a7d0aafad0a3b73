/* stripe.h -- what Stripe knows of invoices that a restored store may have lost. */
#pragma once

#include "role/billing/provider.h"

struct stripe_invoice {
	struct invoice invoice; /* without lines and parties; its request has Stripe's id */
	const char *customer;
};

/* One page of the sent invoices that have Pinfold's metadata, in call->mem.  *cursor is "" at the
 * start, and again after the last page. */
bool stripe_list(struct provider_call *call, const char **cursor, struct stripe_invoice **out,
		 size_t *n, struct err *err) MUST_CHECK;
