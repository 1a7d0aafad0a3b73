#include "billing/letters.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/counted.h"
#include "base/size_text.h"
#include "billing/invoice_page.h"

#define RECENT_DAYS 31 /* a message waits no longer */

struct draft {
	const struct letter_facts *facts;
	const struct invoice *invoice; /* of the event; NULL: none */
	struct arena *mem;
	struct buf body; /* each paragraph ends with an empty line */
	bool attaches;
};

/* Writes the body and returns the subject, or NULL for no letter. */
typedef const char *writer_fn(struct draft *d);

#define PARAGRAPH(d, ...) (buf_printf(&(d)->body, __VA_ARGS__), buf_add_str(&(d)->body, "\n\n"))

static const char *money(const struct draft *d, const struct invoice *inv, __int128 amount)
{
	return arena_printf(d->mem, "%s %s", amount_text(amount, inv->decimals, d->mem),
			    inv->currency);
}

static const char *date(const struct draft *d, int64_t day)
{
	return day_text(day, d->mem);
}

static const char *label(const struct draft *d, const struct invoice *inv)
{
	return invoice_label(inv, d->mem);
}

/* The seller's bank may have changed since the invoice.  A provider cannot reopen what it has closed. */
static void how_to_pay(struct draft *d, const struct invoice *inv)
{
	struct invoice now = *inv;
	struct page_rows rows;

	if (now.provider != PROVIDER_EVM && invoice_closed_at_provider(&now)) {
		now.provider = PROVIDER_MANUAL;
		now.request.url = "";
		if (*d->facts->seller.instructions)
			now.instructions = d->facts->seller.instructions;
	}
	if (now.provider != PROVIDER_EVM && !*now.instructions && !*now.request.url)
		now.instructions = "Reply to this message if you need our payment details.";
	rows = invoice_payment_rows(&now, d->mem);
	for (size_t i = 0; i < rows.n; i++)
		buf_printf(&d->body, "%s: %s\n", rows.at[i].label, rows.at[i].value);
	buf_add_str(&d->body, "\n");
}

static void ask_for(struct draft *d, const struct invoice *inv)
{
	buf_printf(&d->body, "%s %s due on %s.\n", money(d, inv, inv->standing.balance),
		   inv->due < d->facts->today ? "was" : "is", date(d, inv->due));
	how_to_pay(d, inv);
}

/* ---- invoices ---- */

static void warn_of_restriction(struct draft *d)
{
	if (d->facts->account.debt.stage >= DEBT_RESTRICTED)
		PARAGRAPH(d, "You cannot store new content until all overdue invoices are paid.");
	else if (d->facts->policy.restrict_days > 0 && !d->facts->account.hold)
		PARAGRAPH(d,
			  "If it stays unpaid for more than %s after that date, you cannot store "
			  "new content until you pay.",
			  counted((uint64_t)d->facts->policy.restrict_days, "day").text);
}

static void tell_rest_of_corrected(struct draft *d)
{
	const struct invoice *inv = ledger_find(&d->facts->ledger, slice_str(d->invoice->credits));

	if (inv && inv->standing.status == INVOICE_ISSUED) {
		buf_printf(&d->body, "Of invoice %s, ", label(d, inv));
		ask_for(d, inv);
	} else if (inv && inv->standing.balance == 0) {
		PARAGRAPH(d, "Nothing is left to pay on invoice %s.", label(d, inv));
	}
}

static const char *credit_note(struct draft *d)
{
	const struct invoice *note = d->invoice;

	PARAGRAPH(d, "Credit note %s for %s is attached. It corrects invoice %s in your favour.",
		  label(d, note), money(d, note, -note->total), invoice_corrected(note, d->mem));
	tell_rest_of_corrected(d);
	if (note->standing.paid > 0)
		PARAGRAPH(d, "We have returned %s to you.", money(d, note, note->standing.paid));
	if (note->standing.spare > 0)
		PARAGRAPH(d, "We will take %s off your next invoices.",
			  money(d, note, note->standing.spare));
	return arena_printf(d->mem, "Credit note %s for %s", label(d, note), note->period);
}

/* An invoice is mailed once it can be paid: at once, or when its provider has it. */
static const char *invoice(struct draft *d)
{
	const struct invoice *inv = d->invoice;
	const bool is_at_provider = inv->provider != PROVIDER_MANUAL && invoice_has_request(inv);
	const struct standing *s = &inv->standing;

	if (s->status == INVOICE_VOID || is_at_provider != !strcmp(d->facts->type, "invoice.sent"))
		return NULL;
	d->attaches = true;
	if (inv->kind == KIND_CREDIT_NOTE)
		return credit_note(d);
	PARAGRAPH(d, "Invoice %s for your IPFS storage in %s is attached. Its total is %s.",
		  label(d, inv), inv->period, money(d, inv, inv->total));
	if (*inv->replaces)
		PARAGRAPH(d, "It replaces invoice %s, which we have cancelled.", inv->replaces);
	if (s->from_credit > 0)
		PARAGRAPH(d, "Your credit has covered %s of it.", money(d, inv, s->from_credit));
	if (s->status == INVOICE_ISSUED) {
		if (inv->provider == PROVIDER_STRIPE && d->facts->account.auto_charge)
			PARAGRAPH(d, "We will charge your saved payment method. You need to act "
				     "only if that fails.");
		ask_for(d, inv);
		warn_of_restriction(d);
	} else if (s->status == INVOICE_DEFERRED) {
		PARAGRAPH(d, "You need not pay now. We will collect this small amount with your "
			     "next invoice.");
	} else {
		PARAGRAPH(d, "Nothing is left to pay.");
	}
	return arena_printf(d->mem, "Invoice %s for %s", label(d, inv), inv->period);
}

static const char *cancelled(struct draft *d)
{
	const struct invoice *inv = d->invoice;
	const bool was_sent = inv->provider == PROVIDER_MANUAL || *inv->request.id;

	if (inv->standing.status != INVOICE_VOID || !was_sent)
		return NULL;
	if (inv->kind == KIND_CREDIT_NOTE) {
		PARAGRAPH(d, "We have cancelled credit note %s of %s for %s.", label(d, inv),
			  date(d, inv->date), money(d, inv, -inv->total));
		tell_rest_of_corrected(d);
		return arena_printf(d->mem, "Cancelled: credit note %s", label(d, inv));
	}
	PARAGRAPH(d,
		  "We have cancelled invoice %s of %s for %s. Please do not pay it. If anything is "
		  "owed for %s, you will get a new invoice.",
		  label(d, inv), date(d, inv->date), money(d, inv, inv->total), inv->period);
	if (inv->standing.paid > 0)
		PARAGRAPH(d, "The %s that you have paid will count towards your other invoices.",
			  money(d, inv, inv->standing.paid));
	return arena_printf(d->mem, "Cancelled: invoice %s", label(d, inv));
}

static const char *payment_failed(struct draft *d)
{
	const struct invoice *inv = d->invoice;

	if (inv->standing.status != INVOICE_ISSUED || inv->request.state == REQUEST_PENDING)
		return NULL;
	PARAGRAPH(d,
		  "The payment for invoice %s has failed. Please try again, or use another payment "
		  "method.",
		  label(d, inv));
	ask_for(d, inv);
	warn_of_restriction(d);
	return arena_printf(d->mem, "Payment failed for invoice %s", label(d, inv));
}

/* A refund itself is announced by its credit note. */
static const char *refund_failed(struct draft *d)
{
	const struct invoice_refunds refunds = invoice_refunds(d->invoice, d->mem);

	if (refunds.n == 0 || refunds.at[refunds.n - 1].amount <= 0)
		return NULL;
	PARAGRAPH(d,
		  "Our refund of %s for invoice %s has failed. We will take the amount off your "
		  "next invoices. If you prefer a transfer, reply with your bank details.",
		  money(d, d->invoice, refunds.at[refunds.n - 1].amount), label(d, d->invoice));
	return arena_printf(d->mem, "Refund failed for invoice %s", label(d, d->invoice));
}

/* ---- debt ---- */

/* Lists what is overdue, and returns the subject.  NULL if it was paid while the message waited. */
static const char *demand(struct draft *d, const char *subject)
{
	const struct ledger *l = &d->facts->ledger;
	bool any = false;

	for (size_t i = 0; i < l->n; i++) {
		if (invoice_overdue_days(&l->at[i], d->facts->today) == 0)
			continue;
		buf_printf(&d->body, "Invoice %s for %s: ", label(d, &l->at[i]), l->at[i].period);
		ask_for(d, &l->at[i]);
		any = true;
	}
	PARAGRAPH(d, "If you have already paid, please reply with the date and the reference of "
		     "your payment.");
	return any && d->facts->account.debt.stage != DEBT_NONE ? subject : NULL;
}

static const char *reminder(struct draft *d)
{
	const struct letter_facts *f = d->facts;
	const struct debt *debt = &f->account.debt;

	PARAGRAPH(d, "We have not received your payment for IPFS storage.");
	if (f->policy.restrict_days > debt->days)
		PARAGRAPH(d,
			  "Please pay before %s. From that day on, you cannot store new content "
			  "until you pay.",
			  date(d, debt->last_day + f->policy.restrict_days - debt->days));
	else
		PARAGRAPH(d, "Please pay now.");
	return demand(d, "Payment reminder");
}

static const char *restricted(struct draft *d)
{
	PARAGRAPH(d, "Your payment for IPFS storage is overdue, so you cannot store new content "
		     "until you pay. Your existing content is still stored and available.");
	if (d->facts->policy.unpin == UNPIN_ON)
		PARAGRAPH(d,
			  "If you do not pay, we may remove your content. You would get a final "
			  "notice %d days before that.",
			  FINAL_NOTICE_DAYS);
	return demand(d, "Payment overdue: new content is refused");
}

/* A notice that arrives late must not name a day that has passed. */
static const char *final_notice(struct draft *d)
{
	const struct letter_facts *f = d->facts;
	const int64_t earliest =
		f->account.debt.notice_waits ? f->today + FINAL_NOTICE_DAYS : f->today;

	if (f->removal_day == 0)
		return NULL;
	PARAGRAPH(d,
		  "Your payment for IPFS storage is still overdue. Unless we receive it before %s, "
		  "we will remove all the content that you store with us (%s). It may then be lost "
		  "for good.",
		  date(d, f->removal_day > earliest ? f->removal_day : earliest),
		  counted((uint64_t)f->pins, "item").text);
	return demand(d, "Final notice: your content will be removed");
}

static const char *removal(struct draft *d)
{
	PARAGRAPH(d, "We have not received your payment, so we are removing the content that you "
		     "store with us. The amount is still owed.");
	PARAGRAPH(d, "Once you have paid, reply to this message. We can store the content again as "
		     "long as a copy of it can be found.");
	return demand(d, "Your content is being removed");
}

static bool was_just_written_off(const struct invoice *inv, int64_t today)
{
	return inv->standing.status == INVOICE_WRITTEN_OFF &&
	       (inv->n_history == 0 ||
		inv->history[inv->n_history - 1].at_us / US_PER_DAY > today - RECENT_DAYS);
}

/* Collection ends by a payment, a write-off or a hold. */
static const char *collection_ended(struct draft *d)
{
	const struct letter_facts *f = d->facts;

	for (size_t i = 0; i < f->ledger.n; i++) {
		const struct invoice *inv = &f->ledger.at[i];

		if (was_just_written_off(inv, f->today))
			PARAGRAPH(d, "We have stopped collecting the unpaid %s of invoice %s.",
				  money(d, inv, inv->standing.balance), label(d, inv));
		else if (invoice_overdue_days(inv, f->today) > 0)
			PARAGRAPH(d,
				  "We have paused the collection of invoice %s. Its %s is still "
				  "open.",
				  label(d, inv), money(d, inv, inv->standing.balance));
	}
	if (d->body.len == 0)
		PARAGRAPH(d, "None of your invoices is overdue any more. Thank you.");
	PARAGRAPH(d, "You can store new content, and no removal of your content is planned.");
	return f->account.debt.stage == DEBT_NONE ? "We have stopped our payment reminders" : NULL;
}

/* ---- the account ---- */

static const char *pins_lost(struct draft *d)
{
	PARAGRAPH(d,
		  "We are sorry: we no longer have a complete copy of %s that you store with us. "
		  "Lost content is not charged.",
		  counted((uint64_t)d->facts->pins, "item").text);
	PARAGRAPH(d, "If you have the files, please upload them again. The administrator of your "
		     "storage finds them marked as lost on the Pins page of our web console.");
	return "Stored content was lost";
}

static const char *near_quota(struct draft *d)
{
	PARAGRAPH(d,
		  "You use %" PRId64
		  " %% of your storage quota. At 100 %%, you cannot store new content. Please "
		  "remove content that you no longer need, or ask us for a larger quota.",
		  d->facts->percent);
	return "You are near your storage quota";
}

static const char *traffic(struct draft *d)
{
	const struct letter_facts *f = d->facts;
	const int64_t end = month_of(f->day).end;
	const bool is_reached = f->percent >= 100;

	if (f->today >= end)
		return NULL;
	PARAGRAPH(d,
		  "Downloads of your content have used %" PRId64
		  " %% of your monthly traffic limit of %s.",
		  f->percent, size_text((double)f->cap, d->mem));
	PARAGRAPH(d,
		  "%s serving your websites and public files until %s. Your content stays stored, "
		  "and you can still download it yourself. Ask us if you need a higher limit.",
		  is_reached ? "We have stopped" : "At 100 %, we stop", date(d, end));
	return is_reached ? "Your traffic limit is reached" : "You are near your traffic limit";
}

static const char *confirmation(struct draft *d)
{
	const char *code = d->facts->code;

	if (!*code || strcmp(code, d->facts->account.confirmation.code) != 0)
		return NULL; /* the owner has named another address since */
	PARAGRAPH(d, "This address was entered to receive the invoices and notices for an IPFS "
		     "storage account. Its confirmation code is:");
	PARAGRAPH(d, "    %s", code);
	PARAGRAPH(d,
		  "The administrator of the account enters the code on the Billing page of our web "
		  "console, or runs: pinfold account set --email-code %s",
		  code);
	PARAGRAPH(d, "If you do not know this account, ignore this message. You will get no "
		     "invoices or notices.");
	return "Confirm your e-mail address";
}

static const struct {
	const char *type;
	writer_fn *write;
} writers[] = {
	{ .type = "invoice.issued", .write = invoice },
	{ .type = "invoice.sent", .write = invoice },
	{ .type = "invoice.void", .write = cancelled },
	{ .type = "invoice.failed", .write = payment_failed },
	{ .type = "invoice.refund", .write = refund_failed },
	{ .type = "debt.notice", .write = reminder },
	{ .type = "debt.restricted", .write = restricted },
	{ .type = "debt.final_notice", .write = final_notice },
	{ .type = "debt.unpinning", .write = removal },
	{ .type = "debt.none", .write = collection_ended },
	{ .type = "account.pins_lost", .write = pins_lost },
	{ .type = "account.quota", .write = near_quota },
	{ .type = "account.traffic", .write = traffic },
	{ .type = "account.traffic_cap", .write = traffic },
	{ .type = "account.confirm_email", .write = confirmation },
};

/* An address that is not confirmed gets no text that the owner has chosen. */
static const char *whole_text(struct draft *d)
{
	const struct letter_facts *f = d->facts;
	const char *name = *f->code ? "" : f->account.buyer.name;
	const struct party *seller = &f->seller.party;

	buf_add_str(&d->body, "If you have questions, reply to this message.\n");
	if (*seller->name)
		buf_printf(&d->body, "\n%s\n", seller->name);
	if (*seller->address)
		buf_printf(&d->body, "%s\n", seller->address);
	return arena_printf(d->mem, "%s%sAccount: %s\n\n%.*s", name, *name ? "\n" : "", f->owner,
			    SLICE_FMT(buf_slice(&d->body)));
}

struct letter letter_of(const struct letter_facts *f, struct arena *mem)
{
	struct draft d = { .facts = f,
			   .invoice = ledger_find(&f->ledger, slice_str(f->number)),
			   .mem = mem };
	struct letter letter = { 0 };

	if (!strcmp(f->type, "webhook.test"))
		return (struct letter){ .subject = "Test message",
					.text = "Pinfold can send e-mail through this server.\n" };
	if (!d.invoice && slice_starts_with(slice_str(f->type), "invoice."))
		return letter;
	for (size_t i = 0; i < ARRAY_LEN(writers); i++)
		if (!strcmp(f->type, writers[i].type))
			letter.subject = writers[i].write(&d);
	if (letter.subject) {
		letter.text = whole_text(&d);
		letter.attachment = d.attaches ? d.invoice : NULL;
	}
	buf_free(&d.body);
	return letter;
}
