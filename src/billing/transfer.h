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

/* Replaces *best if an invoice in this ledger fits better.  Of equal ones the oldest is taken, except
 * for a surplus. */
void transfer_match(const struct ledger *ledger, const struct transfer *transfer,
		    struct transfer_match *best);

/* Whether matching depends on `at_us`. */
bool transfer_needs_time(const struct ledger *ledger);

/* Adds the transfer to the invoice's payments, unless it is there.  If the operator has entered the
 * same money, it does not count again. */
void transfer_record(struct invoice *invoice, const struct transfer *transfer,
		     enum transfer_fit fit, int64_t now_us, struct arena *mem);
