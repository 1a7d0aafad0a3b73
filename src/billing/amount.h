/*
 * amount.h -- sums of money in memory.  Pure.
 *
 * An amount is an integer with 18 decimal places, so that a token transfer that is finer than an
 * invoice loses nothing.  In a currency without decimals it has none, which leaves room for sums in
 * the smallest unit of a token.  `decimals` is always that of the invoice.
 */
#pragma once

#include "billing/money.h"

/* The decimal places of amounts. */
unsigned amount_scale(int64_t decimals);

/* Reads a decimal number, which may be negative. */
bool amount_parse(struct slice text, int64_t decimals, __int128 *out) MUST_CHECK;

/* With at least `decimals` places, and more if they are not zero. */
const char *amount_text(__int128 amount, int64_t decimals, struct arena *mem);

/* Converts from units with `places` decimals, and drops what is finer.  False if it is too large. */
bool amount_from_units(__int128 units, unsigned places, int64_t decimals, __int128 *out) MUST_CHECK;

/* Converts an amount that is not negative to such units, rounded up.  False if it is too large. */
bool amount_to_units(__int128 amount, int64_t decimals, unsigned places, __int128 *out) MUST_CHECK;

/* Rounds an amount that is not negative up to `decimals` places. */
__int128 amount_round_up(__int128 amount, int64_t decimals);

/* a + b, limited to about 10^37 in either direction, so that no sum overflows. */
__int128 amount_add(__int128 a, __int128 b);

#define TAX_RATE_DECIMALS 4

/* Reads a percentage from 0 to 100, as an integer with TAX_RATE_DECIMALS places.  "" is 0. */
bool tax_rate_parse(const char *text, __int128 *out) MUST_CHECK;

/* The tax at such a rate, rounded half to even to `decimals` places. */
__int128 amount_tax(__int128 net, __int128 rate, int64_t decimals);

/* The minor unit of a currency by ISO 4217; 2 for any other code. */
unsigned currency_decimals(struct slice currency);

/* Whether a three-letter code, in either case, is in a list that is separated by spaces. */
bool currency_is_among(struct slice code, const char *codes);
