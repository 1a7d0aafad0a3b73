/*
 * ledger.h -- what an owner's invoices add up to, and what an operator may do to them.  Pure.
 *
 * A credit note reduces the invoices of its month.  What is left of it, and whatever was paid too
 * much, is the owner's credit.  It stays with the invoices that have used it, and then covers the
 * oldest open ones in that currency.  None of this is stored, so each payment is written once, to one
 * document, and credit cannot be spent twice.
 */
#pragma once

#include "billing/debt.h"
#include "billing/invoice.h"

struct ledger {
	struct invoice *at; /* ordered by number */
	size_t n;
};

/* Sets the standing of every invoice. */
void ledger_settle(struct ledger *ledger);

/* The invoice with this number, or NULL. */
struct invoice *ledger_find(const struct ledger *ledger, struct slice number);

/* The number of the next invoice or credit note of a month. */
const char *ledger_next_number(const struct ledger *ledger, const char *period, struct arena *mem);

/* Turns a month's charges, which are the lines of `next`, into what is left to bill: subtracts the
 * earlier invoices, but not their discounts, and sets the number, kind, tax and total. */
bool ledger_complete(const struct ledger *ledger, struct invoice *next, struct arena *mem,
		     struct err *err) MUST_CHECK;

/* Inserts an invoice and settles the ledger.  Returns the copy. */
struct invoice *ledger_insert(struct ledger *ledger, const struct invoice *invoice,
			      struct arena *mem);

struct minimums {                 /* the smallest debt for which pins are removed */
	const char *const *items; /* AMOUNT or CURRENCY=AMOUNT */
	size_t n;
};

/* That amount in a currency, with DECIMALS_MAX places.  False if no item applies. */
bool minimum_of(struct minimums minimums, const char *currency, __int128 *out,
		bool *is_named) MUST_CHECK;

/* The facts about debt that follow from the invoices. */
struct debt_review ledger_debt(const struct ledger *ledger, int64_t today,
			       struct minimums minimums);

enum entry_kind { ENTRY_PAY, ENTRY_VOID, ENTRY_WRITE_OFF, ENTRY_UNDO };

struct manual_entry {
	enum entry_kind kind;
	const char *amount, *reference; /* of a payment; "": what is owed, and none */
	int64_t date;                   /* 0: today */
	int64_t payment;                /* the id to undo; 0: the write-off, or else the last */
	bool by_provider;               /* it has happened there, and cannot be refused */
};

/* Refuses to void a credit note that money, a later invoice or Stripe has acted on.  ERR_INVALID. */
bool ledger_check_void(const struct ledger *ledger, const struct invoice *invoice,
		       struct err *err) MUST_CHECK;

/* Applies an operator's entry to a settled invoice.  A repeat changes nothing.  ERR_INVALID says why
 * it is not possible. */
bool invoice_enter(struct invoice *invoice, const struct manual_entry *entry, int64_t now_us,
		   struct arena *mem, struct err *err) MUST_CHECK;
