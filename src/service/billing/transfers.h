/*
 * transfers.h -- what becomes of each transfer to the recipient on an EVM chain.
 *
 * A transfer is claimed once and for good, for an invoice or as dismissed.  The claim is written first,
 * then the payment, and then its entry in the list of unmatched transfers is deleted.  Whoever finds a
 * claim repeats those steps, so a crash loses nothing.
 */
#pragma once

#include "records/transfer_record.h"
#include "service/billing/invoices.h"

/* Makes transfers from an address count for this owner's invoices. */
bool transfers_add_payer(const struct documents *docs, const char *address, struct slice owner,
			 struct err *err) MUST_CHECK;

/* Books a transfer on the invoice that it fits, or else lists it.  `found` needs no reason.  *listed is
 * set if it is new in the list. */
bool transfers_attribute(const struct documents *docs, struct unmatched_transfer found,
			 bool *listed, struct err *err) MUST_CHECK;

/* Attributes the listed transfers again, except dust, because a payer may have been registered. */
bool transfers_retry(const struct documents *docs, struct err *err) MUST_CHECK;

/* "HASH:INDEX". */
const char *transfer_id(const struct transfer *transfer, struct arena *mem);

/* Its amount in whole tokens. */
const char *transfer_amount_text(const struct transfer *transfer, struct arena *mem);

/* Receives a transfer that is valid during the call. */
typedef bool unmatched_fn(void *ctx, const struct unmatched_transfer *transfer, struct err *err);

/* Calls `fn` for each unmatched transfer that is dust, or for each that is not, until it fails. */
bool transfers_each(const struct documents *docs, bool dust, unmatched_fn *fn, void *ctx,
		    struct err *err) MUST_CHECK;

/* The unmatched transfer with this id or transaction hash, in `mem`; NULL if there is none. */
bool transfers_find(const struct documents *docs, struct slice id, struct arena *mem,
		    struct unmatched_transfer **out, struct err *err) MUST_CHECK;

/* Books it on an invoice.  ERR_INVALID if that is in another currency, or cannot be paid. */
bool transfers_assign(const struct documents *docs, const struct unmatched_transfer *transfer,
		      const struct invoice *invoice, struct err *err) MUST_CHECK;

/* Takes it off the list for good, and books nothing. */
bool transfers_dismiss(const struct documents *docs, const struct unmatched_transfer *transfer,
		       struct err *err) MUST_CHECK;

/* Whether the unmatched transfers of one sender could pay an overdue invoice that is older than they. */
bool transfers_could_cover(const struct documents *docs, const struct ledger *ledger, int64_t today,
			   bool *out, struct err *err) MUST_CHECK;
