#include "service/billing/issuing.h"

#include "billing/credit_note.h"
#include "service/billing/accounts.h"
#include "service/billing/prices.h"
#include "service/billing/serials.h"
#include "service/billing/unbilled.h"

static struct doc_name closed_name(struct slice owner, struct month month, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_CLOSED_MONTH, owner,
				  slice_str(day_text(month.first, mem)) };
}

static bool check_voids(const struct ledger *ledger, const char *period, struct err *err)
{
	for (const struct invoice *inv = ledger->at; inv < ledger->at + ledger->n; inv++)
		if (!strcmp(inv->period, period) && inv->status == INVOICE_VOID &&
		    !invoice_closed_at_provider(inv))
			return err_set(
				err, ERR_INVALID,
				"cannot issue a replacement yet: the payment provider has not yet "
				"confirmed that it cancelled the voided invoice %s; retry later",
				inv->number);
	return true;
}

/* A restored store has forgotten usage that such an invoice rightly billed. */
static bool has_recovered(const struct ledger *ledger, const char *period)
{
	for (const struct invoice *inv = ledger->at; inv < ledger->at + ledger->n; inv++)
		if (inv->recovered && !strcmp(inv->period, period))
			return true;
	return false;
}

/* An owner that never had a price or an invoice is not billed, and so has no gap. */
static bool note_gap(const struct documents *docs, const struct issuing *is, struct unbilled gap,
		     bool is_billed, struct arena *mem, struct err *err)
{
	if (is->mode == ISSUE_PREVIEW || is->month.end > usage_today(docs))
		return true;
	if (!is_billed)
		gap.first = 0;
	return unbilled_set(docs, is->owner,
			    arena_printf(mem, "%.7s", day_text(is->month.first, mem)), &gap, err);
}

/* Sets is->why_not instead if there is nothing to compute. */
static bool compute(const struct documents *docs, struct issuing *is, const struct ledger *ledger,
		    struct invoice *inv, struct arena *mem, struct err *err)
{
	struct account account;
	struct unbilled gap = { 0 };
	struct seller seller;
	bool priced;

	if (!accounts_open(docs, is->owner, is->mode != ISSUE_PREVIEW, mem, &account, err) ||
	    !accounts_seller(docs, NULL, mem, &seller, err))
		return false;
	if (account_is_exempt(&account, is->owner, ledger)) {
		is->why_not = arena_printf(
			mem,
			"owner %.*s is exempt from billing; see `pinfold account set --exempt`",
			SLICE_FMT(is->owner));
		return note_gap(docs, is, gap, false, mem, err);
	}
	inv->owner = (const char *)arena_copy(mem, is->owner).ptr;
	inv->period = arena_printf(mem, "%.7s", day_text(is->month.first, mem));
	inv->date = usage_today(docs);
	inv->seller = seller.party;
	inv->buyer = account.buyer;
	inv->tax_rate = *account.tax_rate ? account.tax_rate : seller.tax_rate;
	inv->tax_note = account.tax_note;
	if (!prices_charge(docs, is->month, &account, inv, &priced, &gap, mem, err) ||
	    !note_gap(docs, is, gap, priced || ledger->n > 0, mem, err))
		return false;
	if (!priced) {
		is->why_not =
			"no price applies to this owner in that period; see pinfold price set";
		return true;
	}
	if (!ledger_complete(ledger, inv, mem, err))
		return false;
	if (inv->kind == KIND_INVOICE)
		inv->replaces = ledger_to_replace(ledger, inv->period, mem);
	if (inv->provider == PROVIDER_MANUAL && inv->kind == KIND_INVOICE)
		inv->instructions = seller.instructions;
	return true;
}

bool issuing_create(const struct documents *docs, struct invoice *inv, struct arena *mem,
		    bool *created, struct err *err)
{
	inv->id = invoice_id_of(docs, inv, mem);
	inv->needs_serial = true;
	invoice_record(inv, "issued", clock_wall_us(docs->clock), mem);
	return invoices_create(docs, inv, created, err);
}

/* If this fails, the next pass over the invoice assigns its serial. */
bool issuing_store(const struct documents *docs, struct invoice *inv, struct arena *mem,
		   struct invoice **out, struct err *err)
{
	struct ledger ledger;
	bool created;

	*out = NULL;
	if (!issuing_create(docs, inv, mem, &created, err))
		return false;
	if (!created)
		return true;
	if (!serials_assign(docs, invoice_ref_of(inv), err) ||
	    !invoices_read(docs, slice_str(inv->owner), mem, &ledger, err))
		return false;
	*out = ledger_find(&ledger, slice_str(inv->number));
	return true;
}

static bool store(const struct documents *docs, struct issuing *is, struct invoice *inv,
		  struct arena *mem, struct err *err)
{
	if (inv->standing.balance < inv->total)
		inv->request.asked = amount_round_up(inv->standing.balance, inv->decimals);
	inv->for_provider = inv->kind == KIND_CREDIT_NOTE;
	if ((is->mode == ISSUE_NOW && !accounts_enter_owner(docs, is->owner, err)) ||
	    !issuing_store(docs, inv, mem, &is->invoice, err))
		return false;
	return is->invoice ||
	       err_set(err, ERR_INVALID, "nothing is left to invoice for %s", inv->period);
}

/* An earlier attempt may have failed between storing its invoice and numbering it. */
static bool assign_missing_serials(const struct documents *docs, const struct ledger *ledger,
				   struct err *err)
{
	for (size_t i = 0; i < ledger->n; i++)
		if (ledger->at[i].needs_serial &&
		    !serials_assign(docs, invoice_ref_of(&ledger->at[i]), err))
			return false;
	return true;
}

static bool next(const struct documents *docs, struct issuing *is, struct arena *mem,
		 struct err *err)
{
	struct invoice inv = invoice_blank();
	struct ledger ledger;

	/* In this order, an invoice that is issued meanwhile takes our number. */
	if (!invoices_read(docs, is->owner, mem, &ledger, err) ||
	    !compute(docs, is, &ledger, &inv, mem, err))
		return false;
	if (is->why_not)
		return true;
	if (is->mode == ISSUE_PREVIEW) {
		is->invoice = ledger_insert(&ledger, &inv, mem);
		is->invoice->status = INVOICE_DRAFT;
		return true;
	}
	if (!assign_missing_serials(docs, &ledger, err) || !check_voids(&ledger, inv.period, err))
		return false;
	if (inv.net == 0 ||
	    (inv.net < 0 && is->mode == ISSUE_AT_CLOSE && has_recovered(&ledger, inv.period))) {
		is->why_not = arena_printf(mem, "nothing is left to invoice for %s", inv.period);
		return true;
	}
	return store(docs, is, ledger_insert(&ledger, &inv, mem), mem, err);
}

bool issuing_next(const struct documents *docs, struct issuing *is, struct arena *mem,
		  struct err *err)
{
	const struct doc_name name = closed_name(is->owner, is->month, mem);
	CLEANUP(json_decref) json_t *closed = NULL;

	is->invoice = NULL;
	is->why_not = NULL;
	if (is->mode == ISSUE_PREVIEW)
		return next(docs, is, mem, err);
	if (is->mode == ISSUE_NOW)
		return next(docs, is, mem, err) &&
		       (is->invoice ||
			cancelled_set(docs, is->owner,
				      arena_printf(mem, "%.7s", day_text(is->month.first, mem)),
				      false, err));
	if (!documents_get(docs, name, &closed, err))
		return false;
	if (closed) {
		is->why_not = "the month is closed";
		return true;
	}
	closed = json_object();
	return next(docs, is, mem, err) && documents_put(docs, name, closed, 0, err);
}

bool issuing_add_drafts(const struct documents *docs, struct slice owner, struct ledger *ledger,
			struct arena *mem, struct err *err)
{
	CLEANUP(json_decref) json_t *metering = NULL;
	struct issuing is = { owner, .mode = ISSUE_PREVIEW };

	if (!documents_get(docs, metering_name(), &metering, err))
		return false;
	for (is.month = month_of(doc_int(metering, "open_month"));
	     metering && is.month.end <= usage_today(docs); is.month = month_of(is.month.end)) {
		CLEANUP(json_decref) json_t *closed = NULL;
		struct invoice *all;

		if (!documents_get(docs, closed_name(owner, is.month, mem), &closed, err) ||
		    (!closed && !issuing_next(docs, &is, mem, err)))
			return false;
		if (closed || !is.invoice || is.invoice->net == 0)
			continue;
		all = memcpy(arena_new_array(mem, struct invoice, ledger->n + 1), ledger->at,
			     ledger->n * sizeof(*all));
		all[ledger->n++] = *is.invoice;
		ledger->at = all;
	}
	return true;
}

static bool has_cancellation(const struct ledger *ledger, const char *period)
{
	for (const struct invoice *inv = ledger->at; inv < ledger->at + ledger->n; inv++) {
		const bool is_correction = inv->kind == KIND_CREDIT_NOTE && !inv->is_discount;

		if (!strcmp(inv->period, period) &&
		    (is_correction || inv->standing.status == INVOICE_VOID))
			return true;
	}
	return false;
}

bool issuing_note_cancelled(const struct documents *docs, const struct ledger *ledger,
			    const struct invoice *inv, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *metering = NULL, *closed = NULL;
	struct issuing is = { .owner = slice_str(inv->owner), .mode = ISSUE_PREVIEW };
	int64_t day;

	if (!has_cancellation(ledger, inv->period) ||
	    !day_parse(slice_str(arena_printf(mem, "%s-01", inv->period)), "period", &day, err))
		return true;
	is.month = month_of(day);
	if (!documents_get(docs, metering_name(), &metering, err) ||
	    !documents_get(docs, closed_name(is.owner, is.month, mem), &closed, err))
		return false;
	if (!closed && day >= doc_int(metering, "open_month"))
		return true; /* the monthly run will bill it */
	if (!next(docs, &is, mem, err))
		return err->code == ERR_INVALID &&
		       cancelled_set(docs, is.owner, inv->period, true, err);
	return cancelled_set(docs, is.owner, inv->period, is.invoice && is.invoice->net > 0, err);
}
