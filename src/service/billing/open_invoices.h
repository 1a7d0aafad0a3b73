/*
 * open_invoices.h -- the durable queue of invoices that still need work.
 *
 * An entry is written before its invoice, so no invoice is forgotten.  An emitter holds an entry
 * while it works on it.  That only avoids duplicate calls: each step must be safe to repeat.
 */
#pragma once

#include "records/open_invoice_record.h"
#include "service/fields.h"

/* In place of a number: the entry that sends an owner's changed details to Stripe.  Only a walk sees it. */
#define OPEN_CUSTOMER "customer"

struct invoice_ref {
	struct slice owner, number;
};

/* Adds an entry, or makes it due now. */
bool open_invoices_add(const struct documents *docs, struct invoice_ref ref,
		       struct err *err) MUST_CHECK;

/* Makes an entry due now if it exists. */
bool open_invoices_wake(const struct documents *docs, struct invoice_ref ref,
			struct err *err) MUST_CHECK;

struct open_invoice {
	struct invoice_ref ref;
	int64_t woken_at; /* wall */
	int64_t failures; /* in a row; the visitor updates it */
	int64_t wait_us;  /* set by the visitor: until the next visit, or -1 to remove the entry */
	struct open_invoice_summary summary; /* the visitor updates it */
};

struct open_invoice_walk {
	int64_t hold_us, max_wait_us;
	int64_t max_closed_wait_us;                           /* for an invoice that is not owed */
	bool (*visit)(void *ctx, struct open_invoice *entry); /* false ends the walk */
	void *ctx;
	int64_t wait_us; /* lowered to the time until the next entry is due */
};

/* Visits each entry that is due and that no other emitter holds. */
bool open_invoices_walk(const struct documents *docs, struct open_invoice_walk *walk,
			struct err *err) MUST_CHECK;

/* Calls `fn` for every entry, without holding it, until it fails.  An owner's entries are adjacent. */
typedef bool open_invoice_fn(void *ctx, const struct open_invoice *entry, struct err *err);
bool open_invoices_each(const struct documents *docs, open_invoice_fn *fn, void *ctx,
			struct err *err) MUST_CHECK;
