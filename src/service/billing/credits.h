/* credits.h -- stores the credit notes of billing/credit_note.h. */
#pragma once

#include "billing/credit_note.h"
#include "service/billing/invoices.h"

/* The operator's credit note for an invoice: a discount of `amount`, or with "" a correction.  *out is
 * in `mem`, and NULL if there is no such invoice. */
bool credits_issue(const struct documents *docs, struct invoice_ref ref, const char *amount,
		   struct arena *mem, struct invoice **out, struct err *err) MUST_CHECK;

/* Makes our credit notes for an invoice follow those that its provider has reported.  A repeat changes
 * nothing. */
bool credits_follow_provider(const struct documents *docs, struct invoice_ref ref,
			     const struct provider_report *report, struct err *err) MUST_CHECK;

/* Makes a credit note for what was refunded on an invoice beyond its surplus and its credit notes. */
bool credits_cover_refund(const struct documents *docs, struct invoice_ref ref,
			  struct err *err) MUST_CHECK;
