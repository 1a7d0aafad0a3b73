/*
 * credit_note.h -- credit notes that do not follow from a month's charges.  Pure.
 *
 * A correction cancels what is left of an invoice, so that the month is billed again.  A discount gives
 * up an amount for good.  The operator makes both, and a provider's credit notes and refunds become
 * discounts.
 */
#pragma once

#include "billing/ledger.h"

struct credit_request {
	__int128 amount; /* with tax; 0: all that is left */
	bool is_discount;
	const char *description; /* of its line */
	int64_t today;
};

/* How much of an invoice's total no credit note of its month has taken yet. */
__int128 credit_note_room(const struct ledger *ledger, const struct invoice *invoice);

/* The text for `replaces` of a month's next invoice: those that are void or wholly corrected, and not replaced yet. */
const char *ledger_to_replace(const struct ledger *ledger, const char *period, struct arena *mem);

/* The tax within a positive amount, at the share that an invoice or credit note has. */
__int128 credit_note_tax(const struct invoice *like, __int128 amount);

/* The next credit note for a settled invoice, without its id.  ERR_INVALID says why there is none. */
bool credit_note_make(const struct ledger *ledger, const struct invoice *invoice,
		      const struct credit_request *request, struct arena *mem, struct invoice *out,
		      struct err *err) MUST_CHECK;

struct manual_refund {
	const struct invoice *on; /* NULL: there is none */
	int64_t id;
};

/* A refund that the operator has entered, and that is the same money as the part of the invoice's
 * refunds at its provider which nothing covers. */
struct manual_refund credit_note_manual_refund(const struct ledger *ledger,
					       const struct invoice *invoice);

/* The credit note that stands for one of a provider, or NULL. */
struct invoice *credit_note_find(const struct ledger *ledger, const struct provider_note *theirs);
