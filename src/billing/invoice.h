/*
 * invoice.h -- an invoice or credit note, and the steps of its life.  Pure.
 *
 * An invoice stores facts: what was billed, each payment, and the provider's last answer.  What it
 * still owes follows from the facts of all the owner's invoices (ledger.h), and its status from that.
 *
 * Texts are never NULL, dates are days since 1970 (0: none), and sums are amounts (amount.h).
 */
#pragma once

#include "billing/amount.h"

enum invoice_kind { KIND_INVOICE, KIND_CREDIT_NOTE };

enum invoice_status {
	INVOICE_ISSUED,
	INVOICE_PAID,
	INVOICE_VOID,
	INVOICE_CREDITED, /* credit notes cover it; a credit note that is used up */
	INVOICE_DEFERRED, /* the provider will collect it with the next invoice */
	INVOICE_WRITTEN_OFF,
	INVOICE_REFUNDED,
	INVOICE_DRAFT, /* this and the next are only shown, never stored */
	INVOICE_PAST_DUE,
	INVOICE_STATUSES
};

enum provider_kind { PROVIDER_MANUAL, PROVIDER_STRIPE, PROVIDER_EVM, PROVIDER_HTTP, PROVIDER_GRPC };

enum request_state {
	REQUEST_UNSENT,
	REQUEST_UNKNOWN, /* the provider failed or is behind, so nothing may be concluded */
	REQUEST_OPEN,
	REQUEST_FAILED,  /* an attempt to pay failed; it is still open */
	REQUEST_PENDING, /* money is on its way */
	REQUEST_PAID,
	REQUEST_VOID,
	REQUEST_DEFERRED,
	REQUEST_UNCOLLECTIBLE, /* it can still be paid */
};

struct party {
	const char *name, *address, *tax_id;
};

struct invoice_line {
	int64_t from, to;
	const char *description, *price, *arithmetic;
	__int128 amount;
};

struct payment {         /* on a credit note, a refund.  Its id is its position, from 1. */
	__int128 amount; /* negative: a surplus was paid back */
	int64_t date, at_us;
	const char *reference;
	int64_t duplicate_of; /* the id of a manual entry for the same money; it counts if that is undone */
	const char *tag; /* set on a manual entry that is to be sent to the provider */
	enum provider_kind source;
	bool undone;
	bool is_balance; /* it moved from or to the customer's balance at the provider; no money arrived */
};

struct payment_request { /* the invoice as its provider has it */
	enum request_state state;
	const char *id, *url; /* `id` is empty until it has been sent */
	const char *error;    /* of the last call */
	bool permanent;       /* that error needs the operator */
	int64_t attempt;      /* grows with each refusal, to renew idempotency keys */
	__int128 asked;       /* the total less credit; 0: the total */

	/* On an EVM chain. */
	int64_t chain, first_block;
	const char *from, *to, *token, *units, *transaction;
	struct evm_position {
		int64_t end;    /* the newest block when the invoice was voided */
		int64_t places; /* of the token */
		bool watched;   /* the chain's scan looks for its payments */
	} scan;
};

struct invoice_event {
	const char *state;
	int64_t at_us;
	__int128
		amount; /* of a refund, negative if one has failed; 0 in those of earlier releases */
};

struct standing { /* derived by ledger_settle() */
	enum invoice_status status;
	__int128 paid;          /* its own payments */
	__int128 credited;      /* by credit notes of its month */
	__int128 from_credit;   /* by the owner's credit */
	__int128 balance;       /* still owed */
	__int128 spare;         /* what it adds to the owner's credit */
	__int128 given_back;    /* refunded beyond its surplus and credit notes */
	int64_t credits_serial; /* of a credit note: that of its invoice; 0: none */
	int64_t noted_at; /* us: the last event of a credit note that its provider is to hear of */
};

struct invoice {
	const char *id, *owner, *number, *period, *currency;
	int64_t serial;    /* 0: none */
	bool needs_serial; /* it is yet to get one */
	bool recovered;    /* from the provider, after a restore */
	bool written_off;
	enum invoice_kind kind;
	const char *credits; /* of a credit note: the number of its invoice */
	const char *
		replaces; /* the labels of the cancelled invoices whose place it takes, with commas */
	bool is_discount;  /* of a credit note: the month is not billed this amount again */
	bool for_provider; /* of a credit note: its invoice's provider is to hear of it */
	const char
		*provider_note; /* of a credit note that was made at the provider: its id there */
	int64_t date, due, decimals;
	struct party seller, buyer;
	const char *tax_rate, *tax_note, *instructions, *byte_seconds;
	struct invoice_line *lines;
	size_t n_lines;
	__int128 net, tax, total;

	enum invoice_status status; /* as last recorded */
	enum provider_kind provider;
	struct payment_request request;
	struct payment *payments;
	size_t n_payments;
	__int128 refunded; /* at the provider */

	struct invoice_event *history;
	size_t n_history;
	int64_t noted;     /* payments that the history covers */
	int64_t announced; /* history entries that were queued for webhooks */

	struct standing standing;
};

/* An invoice with empty texts. */
struct invoice invoice_blank(void);

/* What customers know it by: its serial, or its number if it has none. */
const char *invoice_label(const struct invoice *invoice, struct arena *mem);

/* Appends a line, and adds it to `net`. */
void invoice_add_line(struct invoice *invoice, struct invoice_line line, struct arena *mem);

/* Appends a state to the history. */
void invoice_record(struct invoice *invoice, const char *state, int64_t now_us, struct arena *mem);

/* Appends a payment.  One that a provider collected before it confirmed a void makes the invoice
 * valid again, so that no replacement is issued. */
void invoice_add_payment(struct invoice *invoice, struct payment payment, struct arena *mem);

/* Whether a payment counts towards the invoice. */
bool payment_counts(const struct invoice *invoice, const struct payment *payment);

/* Whether a payment is a manual entry that its invoice's provider should have. */
bool payment_is_for_provider(const struct invoice *invoice, const struct payment *payment);

struct invoice_refunds {
	struct payment *at; /* their amounts are negative */
	size_t n;
};

/* The refunds at the provider, dated when they were noticed. */
struct invoice_refunds invoice_refunds(const struct invoice *invoice, struct arena *mem);

/* Whether it was, or is yet to be, sent to a provider.  Credit may have paid it before. */
bool invoice_has_request(const struct invoice *invoice);

/* The sum of the payments that count: all, or only those through the provider. */
__int128 invoice_paid(const struct invoice *invoice, bool only_provider);

/* What the provider is to collect. */
__int128 invoice_asked(const struct invoice *invoice);

/* Whether no provider can still collect it. */
bool invoice_closed_at_provider(const struct invoice *invoice);

/* Days since it was due; 0 if it is not late, is closed, or was never sent. */
int64_t invoice_overdue_days(const struct invoice *invoice, int64_t today);

/* The status that users see. */
enum invoice_status invoice_shown_status(const struct invoice *invoice, int64_t today);

/* "issued", "past_due" and so on. */
const char *invoice_status_name(enum invoice_status status);

/* Records in the status and history what its standing has become. */
void invoice_step(struct invoice *invoice, int64_t now_us, struct arena *mem);

enum provider_verb {
	VERB_NONE,
	VERB_SEND,
	VERB_ASK,
	VERB_WATCH, /* ask rarely: for a refund, or a payment that is no longer expected */
	VERB_CANCEL,
	VERB_SETTLE, /* it was paid in another way */
	VERB_WRITE_OFF,
};

/* What the provider has to be asked or told next. */
enum provider_verb invoice_verb(const struct invoice *invoice, int64_t now_us);

struct provider_note { /* a credit note at the provider */
	const char *id;
	const char *tag;       /* our id of it; "" if it was made there */
	__int128 amount;       /* without what was refunded */
	__int128 to_balance;   /* the part of it that the provider will take off later invoices */
	__int128 paid_outside; /* the part that the operator has given back in another way */
	int64_t date;
	int64_t serial; /* that we have given it; 0: none yet */
	bool is_void, is_correction;
};

struct provider_entry { /* a manual payment that the provider has from us */
	const char *tag;
	__int128 amount;
	int64_t date;
};

/* The entry with this tag, or NULL. */
const struct provider_entry *provider_entry_find(const struct provider_entry *entries, size_t n,
						 const char *tag);

struct provider_report {
	__int128 received, refunded; /* so far; an EVM chain's scan records payments itself */
	__int128 from_balance;       /* taken from the customer's balance so far; negative: added */
	struct payment_request request;    /* after an error only that and `attempt` count */
	int64_t received_on;               /* the day of the last payment; 0: not known */
	const struct provider_note *notes; /* see service/billing/credits.h */
	size_t n_notes;
	const struct provider_entry *entries;
	size_t n_entries;
	enum provider_verb verb;
	bool was_read; /* the error is that of a write, and the rest of the report counts */
	bool settled_elsewhere; /* the provider was told earlier that it is paid */
	bool is_final;          /* `received` also corrects a higher sum in our books */
	bool has_balance;       /* the provider keeps a balance, so `from_balance` counts */
};

/* Takes in the outcome of a call to the provider. */
void invoice_observe(struct invoice *invoice, const struct provider_report *report, int64_t now_us,
		     struct arena *mem);
