/* money.h -- exact decimal numbers and calendar days.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

#define DECIMALS_MAX 18
#define GIB_MONTH    (((__int128)1 << 30) * 30 * 86400) /* byte-seconds */

/* Reads a number such as "12.5" as an integer with `decimals` places, below 10^36. */
bool decimal_parse(struct slice text, unsigned decimals, __int128 *out) MUST_CHECK;

/* The same for a number that may begin with a minus sign. */
bool signed_decimal_parse(struct slice text, unsigned decimals, __int128 *out) MUST_CHECK;

/* The inverse, with all `decimals` places and a sign if it is negative. */
const char *decimal_text(__int128 n, unsigned decimals, struct arena *mem);

/* Reads an Ethereum quantity or word, "0x" and hex digits, that is below 2^120. */
bool quantity_parse(struct slice text, __int128 *out) MUST_CHECK;

/* 10 to the power of `n`, up to 36. */
__int128 power_of_ten(unsigned n);

/* a * b * c / (d * e), rounded half to even, for operands that are not negative.  False if the result
 * is not below 2^119. */
bool rounded_ratio(__int128 a, __int128 b, __int128 c, __int128 d, __int128 e,
		   __int128 *out) MUST_CHECK;

/* Reads YYYY-MM-DD as days since 1970, in UTC.  The error names the field `name`. */
bool day_parse(struct slice text, const char *name, int64_t *out, struct err *err) MUST_CHECK;

/* YYYY-MM-DD. */
const char *day_text(int64_t day, struct arena *mem);

struct month {
	int64_t first, end; /* days; `end` is the first of the next month */
};

/* The calendar month of a day. */
struct month month_of(int64_t day);
