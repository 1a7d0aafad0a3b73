/* decimal.h -- the number in a size or a duration, such as 1.5.  Exact and pure. */
#pragma once

#include "base/attr.h"
#include "base/slice.h"

struct decimal {
	uint64_t whole; /* UINT64_MAX: at least that */
	uint32_t billionths;
};

/* Takes digits, and optionally a point and more digits, from the front of *text.  Digits after the
 * ninth of the fraction are dropped. */
bool decimal_take(struct slice *text, struct decimal *out) MUST_CHECK;

/* The product, rounded down.  False if it does not fit. */
bool decimal_times(struct decimal number, int64_t factor, int64_t *out) MUST_CHECK;
