/* stripe_units.h -- how Stripe's API counts the amounts of a currency.  Pure. */
#pragma once

#include "base/slice.h"

struct stripe_units {
	unsigned exponent;     /* decimal places of an amount in the API */
	unsigned max_decimals; /* how many of them may differ from zero */
};

/* For an ISO 4217 code in either case. */
struct stripe_units stripe_units_of(struct slice currency);
