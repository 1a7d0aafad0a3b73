/*
 * invoices.h -- invoices and credit notes.
 *
 * Each bills a month's charges less what earlier ones billed for it.  Its number is the month and
 * the next free position, claimed by compare-and-set, so concurrent callers cannot bill twice.
 * The caller releases *out.
 */
#pragma once

#include "service/billing/prices.h"

/* Computes the next invoice of a month, and stores it if `issue` is set.  ERR_INVALID if there is
 * nothing to issue. */
bool invoices_next(const struct documents *docs, struct slice owner, struct month month, bool issue,
		   json_t **out, struct err *err) MUST_CHECK;

/* Invoices every owner for each month that ended more than an hour ago, once. */
bool invoices_close_months(const struct documents *docs, struct err *err) MUST_CHECK;

/* An object of all the owner's invoices by number. */
bool invoices_list(const struct documents *docs, struct slice owner, json_t **out,
		   struct err *err) MUST_CHECK;

/* One invoice, or NULL.  A `status` that is not NULL, "paid" or "void", closes it first; that is
 * ERR_INVALID if it was closed in the other way. */
bool invoices_get(const struct documents *docs, struct slice owner, struct slice number,
		  const char *status, json_t **out, struct err *err) MUST_CHECK;
