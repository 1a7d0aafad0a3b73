/* transfer.h -- which invoice a transfer on an EVM chain belongs to.  Pure. */
#pragma once

#include "billing/ledger.h"

struct transfer {
	int64_t chain, block;
	int64_t at_us;                 /* of its block; 0: unknown */
	const char *from, *to, *token; /* checksummed; `token` is "" for the native coin */
	const char *hash, *index;      /* the log's index, or "native" */
	__int128 units;
	int64_t places; /* of the token */
};

enum transfer_fit { /* a higher one wins */
		    FIT_NONE,
		    FIT_SURPLUS,
		    FIT_PART,
		    FIT_BY_HAND_ROUGHLY,
		    FIT_EXACT,
		    FIT_BY_HAND, /* the operator has entered this amount since */
		    FIT_NAMED,   /* a manual entry has its hash */
};

struct transfer_match {
	enum transfer_fit fit;
	const struct invoice *invoice;
};

/* Whether it only may be the money of a manual entry, which the operator has to decide. */
static inline bool transfer_fit_is_a_guess(enum transfer_fit fit)
{
	return fit == FIT_BY_HAND || fit == FIT_BY_HAND_ROUGHLY;
}

/* Replaces *best if an invoice in this ledger fits better.  Of equal ones the oldest is taken, except
 * for a surplus.  `payer` is the address that the owner's account has now, which counts beside the one
 * in each request. */
void transfer_match(const struct ledger *ledger, const char *payer, const struct transfer *transfer,
		    struct transfer_match *best);

/* Its amount for an invoice in the same currency. */
__int128 transfer_amount(const struct transfer *transfer, const struct invoice *invoice);

/* Whether it is negligible beside the smallest debt for which pins are removed. */
bool transfer_is_dust(const struct transfer *transfer, const char *currency,
		      struct minimums minimums);

/* Adds the transfer to the invoice's payments, unless it is there.  If the operator has entered the
 * same money, it does not count again. */
void transfer_record(struct invoice *invoice, const struct transfer *transfer,
		     enum transfer_fit fit, int64_t now_us, struct arena *mem);
