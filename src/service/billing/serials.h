/*
 * serials.h -- the service-wide serial numbers of invoices, which have no gaps.
 *
 * One counter names the last serial and the invoice that it went to.  That invoice is stored first,
 * and the writer of the next serial first stores the last one in it, so a crash loses none.
 */
#pragma once

#include "service/billing/invoices.h"

#define SERIAL_MAX INT64_C(999999999999)

/* Gives a stored invoice the next serial, if it still needs one. */
bool serials_assign(const struct documents *docs, struct invoice_ref ref,
		    struct err *err) MUST_CHECK;

/* The last serial that was given; 0 if none. */
bool serials_last(const struct documents *docs, int64_t *out, struct err *err) MUST_CHECK;

/* Makes sure that no serial up to `last` is given again. */
bool serials_skip_to(const struct documents *docs, int64_t last, struct err *err) MUST_CHECK;

/* Records which invoice has a serial. */
bool serials_index(const struct documents *docs, int64_t serial, struct invoice_ref ref,
		   struct err *err) MUST_CHECK;

/* The invoice with a serial, in `mem`; its number is empty if there is none. */
bool serials_find(const struct documents *docs, int64_t serial, struct arena *mem,
		  struct invoice_ref *out, struct err *err) MUST_CHECK;
