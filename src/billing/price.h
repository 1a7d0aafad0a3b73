/* price.h -- pricing policies, and the invoice lines that follow from them.  Pure. */
#pragma once

#include "billing/invoice.h"
#include "billing/traffic_price.h"
#include "json/json_reader.h"

#define TIERS_MAX           16
#define MULTIPLIER_DECIMALS 4
#define PROVIDER_NAMES      "manual stripe evm http grpc"

struct price { /* points into the JSON that it was read from */
	struct slice name, currency, provider;
	int64_t effective; /* day */
	int64_t decimals, included /* bytes */, due_days;
	bool volume, per_replica;
	__int128 minimum; /* minor units per calendar month */
	struct tier {
		int64_t up_to; /* bytes; 0 for the last */
		struct slice text;
		__int128 rate; /* per GiB and 30 days, with DECIMALS_MAX places */
	} tiers[TIERS_MAX];
	size_t n_tiers;
	struct fill_level {
		int64_t from_percent;
		struct slice text;
		__int128 multiplier; /* with MULTIPLIER_DECIMALS places */
	} fill[TIERS_MAX];
	size_t n_fill;
	struct traffic_price traffic;
};

/* ERR_INVALID names the field and what is allowed. */
bool price_read(const json_t *value, struct price *out, struct err *err) MUST_CHECK;

/* Whether two prices can share an invoice. */
bool price_same_currency(const struct price *a, const struct price *b);

struct priced_span { /* consecutive days of one month under one price */
	const char *label;
	int64_t first, days;
	__int128 byte_seconds;
	__int128 at_fill[TIERS_MAX]; /* the part of it on days at each of the price's fill levels */
};

/* Extends a span by one day.  A negative `fill_percent` means that none was recorded. */
void price_add_day(const struct price *price, struct priced_span *span, __int128 byte_seconds,
		   int64_t fill_percent);

/* Appends the span's lines to an invoice that has the price's decimals. */
bool price_lines(const struct price *price, const struct priced_span *span, struct invoice *invoice,
		 struct arena *mem, struct err *err) MUST_CHECK;
