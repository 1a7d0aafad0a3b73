#include "billing/credit_note.h"

struct left {
	__int128 net, tax;
};

/* A note that followed from the charges may reduce several invoices, so the month limits it too. */
static struct left left_of(const struct ledger *l, const struct invoice *inv)
{
	struct left own = { .net = inv->net, .tax = inv->tax }, month = { 0 };

	for (const struct invoice *other = l->at; other < l->at + l->n; other++) {
		if (other->standing.status == INVOICE_VOID ||
		    strcmp(other->period, inv->period) != 0)
			continue;
		month.net = amount_add(month.net, other->net);
		month.tax = amount_add(month.tax, other->tax);
		if (strcmp(other->credits, inv->number) != 0)
			continue;
		own.net = amount_add(own.net, other->net);
		own.tax = amount_add(own.tax, other->tax);
	}
	return month.net < own.net ? month : own;
}

__int128 credit_note_room(const struct ledger *l, const struct invoice *inv)
{
	const struct left left = left_of(l, inv);

	if (inv->standing.status == INVOICE_VOID || left.net < 0 || left.tax < 0)
		return 0;
	return left.net + left.tax;
}

/* The share of tax in an amount, in the invoice's decimals. */
static __int128 tax_in(__int128 amount, struct left left, int64_t decimals)
{
	const __int128 unit = amount_round_up(1, decimals);
	__int128 units;

	if (!rounded_ratio(amount, left.tax, 1, left.net + left.tax, unit, &units))
		return 0;
	return units * unit;
}

__int128 credit_note_tax(const struct invoice *like, __int128 amount)
{
	const int sign = like->total < 0 ? -1 : 1;
	const struct left left = { .net = sign * like->net, .tax = sign * like->tax };

	return amount > 0 && left.net > 0 && left.tax > 0 ? tax_in(amount, left, like->decimals)
							  : 0;
}

bool credit_note_make(const struct ledger *l, const struct invoice *inv,
		      const struct credit_request *r, struct arena *mem, struct invoice *out,
		      struct err *err)
{
	const __int128 room = credit_note_room(l, inv), amount = r->amount ? r->amount : room;
	struct invoice note = invoice_blank();
	__int128 tax;

	if (inv->kind != KIND_INVOICE)
		return err_set(err, ERR_INVALID, "%s is a credit note; to take it back, void it",
			       inv->number);
	if (room == 0)
		return err_set(err, ERR_INVALID, "invoice %s is void or fully credited",
			       inv->number);
	if (amount < 0 || amount != amount_round_up(amount, inv->decimals))
		return err_set(err, ERR_INVALID,
			       "amount must be positive, with at most %d decimals",
			       (int)inv->decimals);
	if (amount > room)
		return err_set(err, ERR_INVALID, "at most %s %s of invoice %s can be credited",
			       amount_text(room, inv->decimals, mem), inv->currency, inv->number);
	tax = tax_in(amount, left_of(l, inv), inv->decimals);
	note.kind = KIND_CREDIT_NOTE;
	note.is_discount = r->is_discount;
	note.owner = inv->owner;
	note.number = ledger_next_number(l, inv->period, mem);
	note.credits = inv->number;
	note.period = inv->period;
	note.date = note.due = r->today;
	note.currency = inv->currency;
	note.decimals = inv->decimals;
	note.seller = inv->seller;
	note.buyer = inv->buyer;
	note.tax_rate = inv->tax_rate;
	note.tax_note = inv->tax_note;
	invoice_add_line(&note,
			 (struct invoice_line){ .description = r->description,
						.price = "",
						.arithmetic = "",
						.amount = tax - amount },
			 mem);
	note.tax = -tax;
	note.total = -amount;
	*out = note;
	return true;
}

/* Stripe's ids of refunds start with "re_". */
static bool may_be_at_provider(const struct payment *p)
{
	if (p->source != PROVIDER_MANUAL || p->undone)
		return false;
	return !*p->reference || slice_starts_with(slice_str(p->reference), "re_");
}

struct manual_refund credit_note_manual_refund(const struct ledger *l, const struct invoice *inv)
{
	for (const struct invoice *at = l->at; at < l->at + l->n; at++) {
		const bool is_note =
			at->kind == KIND_CREDIT_NOTE && !strcmp(at->credits, inv->number);
		const __int128 amount =
			is_note ? inv->standing.given_back : -inv->standing.given_back;

		for (size_t i = 0; i < at->n_payments && (is_note || at == inv); i++)
			if (at->payments[i].amount == amount &&
			    may_be_at_provider(&at->payments[i]))
				return (struct manual_refund){ .on = at, .id = (int64_t)i + 1 };
	}
	return (struct manual_refund){ 0 };
}

struct invoice *credit_note_find(const struct ledger *l, const struct provider_note *theirs)
{
	for (struct invoice *note = l->at; note < l->at + l->n; note++) {
		if (note->kind != KIND_CREDIT_NOTE)
			continue;
		if (!strcmp(note->provider_note, theirs->id) ||
		    (*theirs->tag && !strcmp(note->id, theirs->tag)))
			return note;
	}
	return NULL;
}

static bool is_cancelled(const struct ledger *l, const struct invoice *inv)
{
	bool is_corrected = false;

	for (const struct invoice *note = l->at; note < l->at + l->n; note++)
		is_corrected |= !note->is_discount && !strcmp(note->credits, inv->number);
	return inv->standing.status == INVOICE_VOID ||
	       (is_corrected && credit_note_room(l, inv) == 0);
}

static bool is_replaced(const struct ledger *l, const char *label, struct arena *mem)
{
	for (const struct invoice *inv = l->at; inv < l->at + l->n; inv++)
		if (strstr(arena_printf(mem, " %s,", inv->replaces),
			   arena_printf(mem, " %s,", label)))
			return true;
	return false;
}

const char *ledger_to_replace(const struct ledger *l, const char *period, struct arena *mem)
{
	const char *list = "";

	for (size_t i = 0; i < l->n; i++) {
		const struct invoice *inv = &l->at[i];

		if (inv->kind != KIND_INVOICE || strcmp(inv->period, period) != 0)
			continue;
		if (is_cancelled(l, inv) && !is_replaced(l, invoice_label(inv, mem), mem))
			list = arena_printf(mem, "%s%s%s", list, *list ? ", " : "",
					    invoice_label(inv, mem));
	}
	return list;
}
