/* traffic_price.h -- the optional part of a price that charges for traffic.  Pure. */
#pragma once

#include "billing/invoice.h"

struct traffic_price {
	struct slice text; /* of the rate; absent in a price without one */
	__int128 rate;     /* per GiB, with DECIMALS_MAX places; 0: traffic is free */
	int64_t included;  /* bytes per calendar month */
	int64_t cap;       /* likewise, for owners without a cap of their own */
};

/* Sets the rate from its text, and checks the rest.  ERR_INVALID. */
bool traffic_price_complete(struct traffic_price *price, struct err *err) MUST_CHECK;

struct traffic_span { /* consecutive days of one month under one price */
	const char *label;
	int64_t first, days;
	int64_t bytes;
};

/* Appends the span's line to an invoice that has the price's decimals, unless there is no rate or no
 * traffic. */
bool traffic_price_line(const struct traffic_price *price, struct traffic_span span,
			struct invoice *invoice, struct arena *mem, struct err *err) MUST_CHECK;
