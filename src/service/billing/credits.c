#include "service/billing/credits.h"

#include "service/billing/issuing.h"
#include "service/billing/serials.h"
#include "service/billing/usage.h"

bool credits_issue(const struct documents *docs, struct invoice_ref ref, const char *amount,
		   struct arena *mem, struct invoice **out, struct err *err)
{
	struct credit_request request = { .is_discount = *amount, .today = usage_today(docs) };
	const struct invoice *inv;
	struct ledger ledger;
	struct invoice note;

	*out = NULL;
	if (!invoices_read(docs, ref.owner, mem, &ledger, err))
		return false;
	if (!(inv = ledger_find(&ledger, ref.number)))
		return true;
	if (*amount && (!amount_parse(slice_str(amount), inv->decimals, &request.amount) ||
			request.amount == 0))
		return err_set(err, ERR_INVALID,
			       "amount must be a decimal number other than 0, such as 12.50");
	request.description = arena_printf(mem, "%s invoice %s", *amount ? "Credit on" : "Cancels",
					   invoice_label(inv, mem));
	if (!credit_note_make(&ledger, inv, &request, mem, &note, err))
		return false;
	note.for_provider = true;
	if (!issuing_store(docs, &note, mem, out, err))
		return false;
	return *out || err_set(err, ERR_UNAVAILABLE, "the month was invoiced meanwhile; retry");
}

/* A note that a restore has lost was numbered and announced before.  It keeps its serial, unless that was given again. */
static bool store_note(const struct documents *docs, struct invoice *note, int64_t serial,
		       struct arena *mem, bool *created, struct err *err)
{
	struct invoice_ref holder;

	if (serial <= 0 || serial > SERIAL_MAX)
		return issuing_create(docs, note, mem, created, err);
	if (!serials_skip_to(docs, serial, err) || !serials_find(docs, serial, mem, &holder, err))
		return false;
	if (holder.number.len > 0)
		return issuing_create(docs, note, mem, created, err);
	note->id = invoice_id_of(docs, note, mem);
	note->serial = serial;
	invoice_record(note, "issued", note->date * US_PER_DAY, mem);
	note->announced = (int64_t)note->n_history;
	return invoices_create(docs, note, created, err) &&
	       (!*created || serials_index(docs, serial, invoice_ref_of(note), err));
}

/* Nothing beyond the invoice is credited. */
static bool add_note(const struct documents *docs, const struct ledger *ledger,
		     const struct invoice *inv, const struct provider_note *theirs,
		     const char *description, struct arena *mem, struct err *err)
{
	const __int128 room = credit_note_room(ledger, inv),
		       amount = amount_round_up(theirs->amount, inv->decimals);
	const struct credit_request request = { .amount = amount < room ? amount : room,
						.is_discount = !theirs->is_correction,
						.description = description,
						.today = theirs->date };
	struct payment paid;
	struct invoice note;
	bool created;

	if (request.amount <= 0)
		return true;
	if (!credit_note_make(ledger, inv, &request, mem, &note, err))
		return false;
	note.provider_note = theirs->id;
	paid = (struct payment){ .source = inv->provider,
				 .amount = theirs->paid_outside,
				 .date = theirs->date,
				 .at_us = clock_wall_us(docs->clock),
				 .reference = theirs->id };
	if (paid.amount > 0)
		invoice_add_payment(&note, paid, mem);
	paid.amount = theirs->to_balance;
	paid.is_balance = true;
	if (paid.amount > 0)
		invoice_add_payment(&note, paid, mem);
	if (!store_note(docs, &note, theirs->serial, mem, &created, err))
		return false;
	return created || err_set(err, ERR_UNAVAILABLE, "the month was invoiced meanwhile");
}

static bool follow_note(const struct documents *docs, struct invoice_ref ref,
			const struct provider_note *theirs, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct manual_entry cancel = {
		.kind = ENTRY_VOID, .amount = "", .reference = "", .by_provider = true
	};
	struct invoice *inv, *ours;
	struct ledger ledger;

	if (!invoices_read(docs, ref.owner, mem, &ledger, err))
		return false;
	inv = ledger_find(&ledger, ref.number);
	ours = credit_note_find(&ledger, theirs);
	if (ours && theirs->is_void && *ours->provider_note)
		return ours->standing.status == INVOICE_VOID || ours->standing.paid > 0 ||
		       invoices_enter(docs, invoice_ref_of(ours), &cancel, mem, &ours, err);
	if (ours || !inv || theirs->is_void)
		return true;
	return add_note(docs, &ledger, inv, theirs,
			arena_printf(mem, "Credit on invoice %s", invoice_label(inv, mem)), mem,
			err);
}

bool credits_follow_provider(const struct documents *docs, struct invoice_ref ref,
			     const struct provider_report *report, struct err *err)
{
	for (size_t i = 0; i < report->n_notes; i++)
		if (!follow_note(docs, ref, &report->notes[i], err))
			return false;
	return true;
}

bool credits_cover_refund(const struct documents *docs, struct invoice_ref ref, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct provider_note refund = { .id = "", .tag = "", .date = usage_today(docs) };
	struct manual_refund entered;
	const struct invoice *inv;
	struct ledger ledger;

	if (!invoices_read(docs, ref.owner, mem, &ledger, err))
		return false;
	if (!(inv = ledger_find(&ledger, ref.number)))
		return true;
	entered = credit_note_manual_refund(&ledger, inv);
	if (entered.on) { /* the provider's refund takes its place */
		const struct manual_entry undo = {
			.kind = ENTRY_UNDO, .amount = "", .reference = "", .payment = entered.id
		};

		return invoices_enter(docs, invoice_ref_of(entered.on), &undo, mem,
				      &(struct invoice *){ NULL }, err);
	}
	refund.amount = inv->standing.given_back;
	return add_note(docs, &ledger, inv, &refund,
			arena_printf(mem, "Refund on invoice %s", invoice_label(inv, mem)), mem,
			err);
}
