/* account.h -- an owner's billing details.  Pure.  Texts are never NULL, and a date of 0 is none. */
#pragma once

#include "billing/debt.h"
#include "billing/invoice.h"
#include "billing/warned.h"

#define CONFIRMATIONS_PER_DAY 3

struct confirmation {             /* of an e-mail address that the owner has entered itself */
	const char *email, *code; /* "": none waits */
	int64_t day, count;       /* how many were requested on that day */
};

struct customer_changes { /* details that have changed, and that Stripe does not have yet */
	bool email, name, address;
};

struct account {
	const char *email, *payer, *stripe_customer;
	struct party buyer;
	const char *tax_rate, *tax_note;
	bool hold;
	bool auto_charge; /* Stripe charges the customer's default payment method */
	struct confirmation confirmation;
	struct customer_changes unsent;
	struct warned warned;
	enum exemption { EXEMPT_BY_DEFAULT, EXEMPT_NO, EXEMPT_YES } exempt;
	int64_t start, end; /* the first and last day that are charged, as the operator set them */
	int64_t opened;     /* the day since which the owner is known to exist; the default start */
	bool closed;        /* by `pinfold owner rm` */
	struct debt debt;
	int64_t debt_changes, debt_announced; /* changes of the stage, and how many were queued */
	int64_t removal_announced; /* the date in the last final notice that was queued */
	int64_t notice_queued_on;  /* the day on which it was last queued */
};

/* Whether any detail has to be sent to Stripe. */
static inline bool account_has_unsent(const struct account *account)
{
	return account->unsent.email || account->unsent.name || account->unsent.address;
}

struct seller {
	struct party party;
	const char *instructions; /* for invoices of the provider manual */
	const char *tax_rate;     /* of accounts that have none */
};
