/*
 * issuing.h -- makes the invoices of a month.
 *
 * Each bills the month's charges less what earlier ones billed for it.  Its number is the month and
 * the next free position, claimed by compare-and-set, so concurrent callers cannot bill twice.  A
 * draft is never stored, so it follows each correction of a price or an account.
 */
#pragma once

#include "service/billing/invoices.h"

enum issue_mode {
	ISSUE_PREVIEW,
	ISSUE_NOW,
	ISSUE_AT_CLOSE, /* once per owner and month */
};

struct issuing {
	struct slice owner;
	struct month month;
	enum issue_mode mode;

	/* Results. */
	struct invoice *invoice; /* in `mem`; NULL if none is needed */
	const char *why_not;     /* in that case */
};

/* Computes the next invoice, and stores and queues it unless this is a preview. */
bool issuing_next(const struct documents *docs, struct issuing *issuing, struct arena *mem,
		  struct err *err) MUST_CHECK;

/* Gives a new invoice or credit note its id, and stores and queues it, unless its number was taken
 * meanwhile.  It gets its serial at its first visit, so not while billing is paused. */
bool issuing_create(const struct documents *docs, struct invoice *invoice, struct arena *mem,
		    bool *created, struct err *err) MUST_CHECK;

/* The same, with its serial at once.  *out is the stored one,
 * in `mem`, or NULL. */
bool issuing_store(const struct documents *docs, struct invoice *invoice, struct arena *mem,
		   struct invoice **out, struct err *err) MUST_CHECK;

/* Appends a draft for each month that has ended, is not closed, and has something to bill.  The
 * ledger is then only good for showing. */
bool issuing_add_drafts(const struct documents *docs, struct slice owner, struct ledger *ledger,
			struct arena *mem, struct err *err) MUST_CHECK;

/* After a change of this invoice: records whether a cancellation has left its closed month unbilled. */
bool issuing_note_cancelled(const struct documents *docs, const struct ledger *ledger,
			    const struct invoice *invoice, struct err *err) MUST_CHECK;
