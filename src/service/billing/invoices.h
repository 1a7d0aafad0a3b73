/*
 * invoices.h -- invoices and credit notes, which are the rows of `billing_events`.
 *
 * Each bills a month's charges less what earlier ones billed for it.  Its number is the month and
 * the next free position, claimed by compare-and-set, so concurrent callers cannot bill twice.
 * Its "history" keeps every state.  The caller releases *out.
 */
#pragma once

#include "service/billing/open_invoices.h"
#include "service/billing/prices.h"

/* Computes the next invoice of a month, and stores and queues it if `issue` is set.  ERR_INVALID if
 * there is nothing to issue. */
bool invoices_next(const struct documents *docs, struct slice owner, struct month month, bool issue,
		   json_t **out, struct err *err) MUST_CHECK;

/* Issues the owner's invoice for a month that has ended, unless that was done before.  *out starts as
 * NULL and stays so if none is needed; it may be set after a failure too. */
bool invoices_close_month(const struct documents *docs, struct slice owner, struct month month,
			  json_t **out, struct err *err) MUST_CHECK;

/* An object of all the owner's invoices by number, as invoice_present() leaves them. */
bool invoices_list(const struct documents *docs, struct slice owner, json_t **out,
		   struct err *err) MUST_CHECK;

/* One invoice, likewise, or NULL.  A `status` that is not NULL, "paid" or "void", closes it first;
 * that is ERR_INVALID if it was closed in the other way. */
bool invoices_get(const struct documents *docs, struct invoice_ref ref, const char *status,
		  json_t **out, struct err *err) MUST_CHECK;

/* The document of an invoice. */
struct doc_name invoice_name(struct invoice_ref ref);

/* Appends a state to the history. */
void invoice_record(json_t *invoice, const char *state, int64_t now_us);

/* Days since an issued invoice was due; 0 if it is not late, is closed, or was never sent. */
int64_t invoice_overdue_days(const json_t *invoice, int64_t today);

/* Turns a stored invoice into what users see. */
void invoice_present(json_t *invoice, int64_t today);

/* Removes the provider's last error, which is for the operator only. */
void invoice_hide_error(json_t *invoice);

/* Whether no provider can still collect it, apart from the operator. */
bool invoice_closed_at_provider(const json_t *invoice);
