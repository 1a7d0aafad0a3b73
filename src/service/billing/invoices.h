/* invoices.h -- reads and changes the stored invoices and credit notes of an owner. */
#pragma once

#include "billing/codec.h"
#include "billing/ledger.h"
#include "service/billing/open_invoices.h"

/* The document of an invoice. */
struct doc_name invoice_name(struct invoice_ref ref);

/* The owner and number of an invoice. */
struct invoice_ref invoice_ref_of(const struct invoice *invoice);

/* The id that a new invoice gets.  A restored store uses a number again, so the total is part of it. */
const char *invoice_id_of(const struct documents *docs, const struct invoice *invoice,
			  struct arena *mem);

/* All the owner's invoices, settled, in `mem`. */
bool invoices_read(const struct documents *docs, struct slice owner, struct arena *mem,
		   struct ledger *out, struct err *err) MUST_CHECK;

/* Stores and queues an invoice, unless its number is taken. */
bool invoices_create(const struct documents *docs, const struct invoice *invoice, bool *created,
		     struct err *err) MUST_CHECK;

/* Changes the facts of a settled invoice.  It is called again after a concurrent change. */
typedef bool invoice_change_fn(const void *ctx, struct invoice *invoice, int64_t now_us,
			       struct arena *mem, struct err *err);

struct invoice_change {
	struct invoice_ref ref;
	invoice_change_fn *apply; /* NULL: only record its standing */
	const void *ctx;
	bool visiting; /* the caller holds its queue entry */

	/* Results, in `mem`. */
	struct ledger ledger;
	struct invoice *invoice; /* NULL if there is none */
};

/* Applies a change and invoice_step() atomically, and queues each invoice that is affected. */
bool invoices_change(const struct documents *docs, struct invoice_change *change, struct arena *mem,
		     struct err *err) MUST_CHECK;

/* The same for an operator's entry. */
bool invoices_enter(const struct documents *docs, struct invoice_ref ref,
		    const struct manual_entry *entry, struct arena *mem, struct invoice **out,
		    struct err *err) MUST_CHECK;
