#include "billing/ledger.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"

static bool same_money(const struct invoice *a, const struct invoice *b)
{
	return strcmp(a->currency, b->currency) == 0 &&
	       amount_scale(a->decimals) == amount_scale(b->decimals);
}

static bool same_month(const struct invoice *a, const struct invoice *b)
{
	return strcmp(a->period, b->period) == 0 && same_money(a, b);
}

static bool is_void(const struct invoice *inv)
{
	return inv->standing.status == INVOICE_VOID;
}

struct invoice *ledger_find(const struct ledger *l, struct slice number)
{
	for (size_t i = 0; i < l->n; i++)
		if (slice_eq_str(number, l->at[i].number))
			return &l->at[i];
	return NULL;
}

/* A credit note falls with its invoice, and never credits more than was billed. */
static bool is_orphan(const struct ledger *l, const struct invoice *note)
{
	__int128 billed = note->net;

	for (const struct invoice *inv = l->at; inv < note; inv++) {
		if (is_void(inv) && strcmp(inv->number, note->credits) == 0)
			return true;
		if (!is_void(inv) && same_month(inv, note))
			billed = amount_add(billed, inv->net);
	}
	return billed < 0;
}

/* Takes as much as both have, and returns that. */
static __int128 offset(__int128 *a, __int128 *b)
{
	const __int128 amount = *a < *b ? *a : *b;

	assert(amount >= 0);
	*a -= amount;
	*b -= amount;
	return amount;
}

static void settle_alone(const struct ledger *l, struct invoice *inv)
{
	const bool note = inv->kind == KIND_CREDIT_NOTE;
	const bool voided = inv->status == INVOICE_VOID || (note && is_orphan(l, inv));
	const __int128 paid = invoice_paid(inv, false);
	const __int128 owed = (voided ? 0 : inv->total) + (note ? paid : -paid);

	inv->standing = (struct standing){ voided ? INVOICE_VOID : INVOICE_ISSUED, paid,
					   .balance = owed > 0 && !note && !voided ? owed : 0,
					   .spare = owed < 0 ? -owed : 0 };
}

static void apply_note(const struct ledger *l, struct invoice *note)
{
	const bool is_at_provider = note->for_provider || *note->provider_note;
	struct invoice *own = ledger_find(l, slice_str(note->credits));

	note->standing.credits_serial = own ? own->serial : 0;
	if (own && own < note && same_month(own, note))
		own->standing.credited += offset(&own->standing.balance, &note->standing.spare);
	if (own && is_at_provider && note->n_history > 0)
		own->standing.noted_at = note->history[note->n_history - 1].at_us;
	for (size_t i = (size_t)(note - l->at); i-- > 0;)
		if (same_month(&l->at[i], note))
			l->at[i].standing.credited +=
				offset(&l->at[i].standing.balance, &note->standing.spare);
}

/* A refund at the provider pays out a surplus or a credit note.  Beyond that it needs a credit
 * note, and is never a new debt. */
static void apply_refund(const struct ledger *l, struct invoice *inv)
{
	__int128 left = inv->refunded > 0 ? inv->refunded : 0;

	(void)offset(&left, &inv->standing.spare);
	for (struct invoice *note = inv + 1; note < l->at + l->n && left > 0; note++)
		if (note->kind == KIND_CREDIT_NOTE && same_month(inv, note))
			note->standing.paid += offset(&left, &note->standing.spare);
	inv->standing.given_back = left;
}

/* The part of the balance that the owner was told not to pay, because credit covered it. */
static __int128 promised_credit(const struct invoice *inv)
{
	const __int128 balance = inv->standing.balance;
	const __int128 requested =
		invoice_asked(inv) - invoice_paid(inv, inv->provider != PROVIDER_MANUAL);

	if (inv->status == INVOICE_PAID || requested <= 0)
		return balance;
	return balance > requested ? balance - requested : 0;
}

static void apply_credit(const struct ledger *l, struct invoice *inv, __int128 limit)
{
	for (size_t i = 0; i < l->n && limit > 0 && !inv->written_off; i++) {
		const __int128 amount =
			same_money(&l->at[i], inv) ? offset(&limit, &l->at[i].standing.spare) : 0;

		inv->standing.from_credit += amount;
		inv->standing.balance -= amount;
	}
}

static enum invoice_status status_of(const struct invoice *inv)
{
	const struct standing *s = &inv->standing;

	if (is_void(inv))
		return INVOICE_VOID;
	if (inv->kind == KIND_CREDIT_NOTE)
		return s->spare > 0  ? INVOICE_ISSUED
		       : s->paid > 0 ? INVOICE_PAID
				     : INVOICE_CREDITED;
	if (s->balance > 0 && inv->written_off)
		return INVOICE_WRITTEN_OFF;
	if (s->balance > 0)
		return inv->request.state == REQUEST_DEFERRED ? INVOICE_DEFERRED : INVOICE_ISSUED;
	if (inv->refunded > 0 && inv->refunded >= s->paid)
		return INVOICE_REFUNDED;
	return s->credited > 0 && s->credited >= inv->total ? INVOICE_CREDITED : INVOICE_PAID;
}

void ledger_settle(struct ledger *l)
{
	for (size_t i = 0; i < l->n; i++)
		settle_alone(l, &l->at[i]);
	for (size_t i = 0; i < l->n; i++)
		if (l->at[i].kind == KIND_CREDIT_NOTE)
			apply_note(l, &l->at[i]);
	for (size_t i = 0; i < l->n; i++)
		apply_refund(l, &l->at[i]);
	for (size_t i = 0; i < l->n; i++)
		apply_credit(l, &l->at[i], promised_credit(&l->at[i]));
	for (size_t i = 0; i < l->n; i++)
		apply_credit(l, &l->at[i], l->at[i].standing.balance);
	for (size_t i = 0; i < l->n; i++)
		l->at[i].standing.status = status_of(&l->at[i]);
}

struct invoice *ledger_insert(struct ledger *l, const struct invoice *invoice, struct arena *mem)
{
	struct invoice *all = arena_new_array(mem, struct invoice, l->n + 1);
	size_t place = 0;

	while (place < l->n && strcmp(l->at[place].number, invoice->number) < 0)
		place++;
	for (size_t i = 0; i < l->n; i++)
		all[i + (i >= place)] = l->at[i];
	all[place] = *invoice;
	*l = (struct ledger){ all, l->n + 1 };
	ledger_settle(l);
	return &all[place];
}

const char *ledger_next_number(const struct ledger *l, const char *period, struct arena *mem)
{
	unsigned long position = 0;

	for (size_t i = 0; i < l->n; i++) {
		const char *dash = strrchr(l->at[i].number, '-');

		if (!dash || strcmp(l->at[i].period, period) != 0)
			continue;
		if (strtoul(dash + 1, NULL, 10) > position)
			position = strtoul(dash + 1, NULL, 10);
	}
	return arena_printf(mem, "%s-%03lu", period, position + 1);
}

static void add_adjustment(struct invoice *next, const char *description, __int128 amount,
			   struct arena *mem)
{
	invoice_add_line(next,
			 (struct invoice_line){ .description = description,
						.price = "",
						.arithmetic = "",
						.amount = amount },
			 mem);
}

bool ledger_complete(const struct ledger *l, struct invoice *next, struct arena *mem,
		     struct err *err)
{
	const struct invoice *newest = NULL;
	__int128 charges = next->net; /* less the discounts */
	__int128 rate, billed_tax = 0;

	for (size_t i = 0; i < l->n; i++) {
		const struct invoice *inv = &l->at[i];

		if (strcmp(inv->period, next->period) != 0 || is_void(inv))
			continue;
		if (!same_money(inv, next) || inv->decimals > next->decimals)
			return err_set(err, ERR_INVALID,
				       "cannot bill the rest of the month: its earlier invoice %s "
				       "is in a different currency than its price is now",
				       inv->number);
		if (inv->is_discount)
			charges = amount_add(charges, inv->net);
		else
			add_adjustment(next,
				       arena_printf(mem, "Already %s %s",
						    inv->kind == KIND_INVOICE
							    ? "billed in invoice"
							    : "credited in credit note",
						    invoice_label(inv, mem)),
				       -inv->net, mem);
		billed_tax = amount_add(billed_tax, inv->tax);
		newest = inv->kind == KIND_INVOICE ? inv : newest;
	}
	if (charges < 0 && next->net < 0) /* no more is credited than was billed */
		add_adjustment(next, "Already given as a discount",
			       charges > next->net ? -charges : -next->net, mem);
	next->number = ledger_next_number(l, next->period, mem);
	if (next->net < 0 &&
	    newest) { /* it takes back tax that was charged, and the operator refunds it */
		next->kind = KIND_CREDIT_NOTE;
		next->credits = newest->number;
		next->provider = PROVIDER_MANUAL;
		next->tax_rate = newest->tax_rate;
		next->tax_note = newest->tax_note;
	}
	if (!tax_rate_parse(next->tax_rate, &rate))
		return err_set(err, ERR_INVALID, "the account's tax rate is not a percentage");
	next->tax = charges <= 0 && next->net < 0 ? -billed_tax
						  : amount_tax(next->net, rate, next->decimals);
	next->total = next->net + next->tax;
	return next->total < power_of_ten(36) ||
	       err_set(err, ERR_INVALID, "the invoice's total is too large");
}

bool minimum_of(struct minimums minimums, const char *currency, __int128 *out, bool *is_named)
{
	struct slice chosen = { 0 };
	bool named = false;

	for (size_t i = 0; i < minimums.n && !named; i++) {
		struct slice rest = slice_str(minimums.items[i]), first = slice_cut(&rest, '=');

		named = rest.len > 0 && slice_eq_str(first, currency);
		chosen = named ? rest : rest.len == 0 ? first : chosen;
	}
	*is_named = named;
	return decimal_parse(chosen, DECIMALS_MAX, out);
}

/* Without a readable minimum, nothing is removed. */
static bool reaches_minimum(const struct invoice *inv, __int128 amount, struct minimums minimums)
{
	__int128 minimum, least;

	if (minimums.n == 0)
		return true;
	return minimum_of(minimums, inv->currency, &minimum, &(bool){ false }) &&
	       amount_from_units(minimum, DECIMALS_MAX, inv->decimals, &least) && amount >= least;
}

/* If the provider has collected all that it was asked for, the owner cannot pay the rest there. */
static bool is_paid_as_asked(const struct invoice *inv)
{
	if (inv->provider == PROVIDER_STRIPE && inv->request.state == REQUEST_PAID)
		return true;
	return inv->provider != PROVIDER_MANUAL && invoice_paid(inv, true) >= invoice_asked(inv);
}

struct debt_review ledger_debt(const struct ledger *l, int64_t today, struct minimums minimums)
{
	struct debt_review review = { today };

	for (size_t i = 0; i < l->n; i++) {
		const struct invoice *inv = &l->at[i];
		const int64_t days = invoice_overdue_days(inv, today);
		__int128 owed = 0; /* for at least that long */

		review.payments += (int64_t)inv->n_payments;
		for (size_t k = 0; k < inv->n_payments; k++)
			review.large_payments +=
				reaches_minimum(inv, inv->payments[k].amount, minimums);
		review.paying |= inv->request.state == REQUEST_PENDING;
		for (size_t k = 0; k < l->n && days > 0; k++)
			if (same_money(inv, &l->at[k]) && !is_paid_as_asked(&l->at[k]) &&
			    invoice_overdue_days(&l->at[k], today) >= days)
				owed = amount_add(owed, l->at[k].standing.balance);
		if (days > review.overdue_days)
			review.overdue_days = days;
		if (days > review.large_days && owed > 0 && reaches_minimum(inv, owed, minimums))
			review.large_days = days;
	}
	return review;
}

/* ---- the operator's entries ---- */

static bool refuse(const struct invoice *inv, struct err *err)
{
	return err_set(err, ERR_INVALID, "%s %s is already %s",
		       inv->kind == KIND_CREDIT_NOTE ? "credit note" : "invoice", inv->number,
		       invoice_status_name(inv->standing.status));
}

/* A transfer's reference is its hash, a space and its position. */
static const struct payment *find_reference(const struct invoice *inv, const char *reference)
{
	for (size_t i = 0; i < inv->n_payments && *reference; i++) {
		const struct payment *p = &inv->payments[i];
		struct slice theirs = slice_str(p->reference);

		if (p->source == PROVIDER_EVM)
			theirs = slice_cut(&theirs, ' ');
		if (!p->undone && slice_eq_str(theirs, reference))
			return p;
	}
	return NULL;
}

/* The provider cannot drop an entry that was undone, so one of the same amount takes its place. */
static const char *tag_of_last(const struct invoice *inv, int64_t now_us, struct arena *mem)
{
	const struct payment *last = &inv->payments[inv->n_payments - 1];
	const char *free_tag = NULL;

	for (const struct payment *p = inv->payments; p < last; p++) {
		if (!p->tag || !*p->tag || p->amount != last->amount)
			continue;
		if (p->undone)
			free_tag = p->tag;
		else if (free_tag && !strcmp(free_tag, p->tag))
			free_tag = NULL;
	}
	return free_tag ? free_tag
			: arena_printf(mem, "%s/%zu/%" PRId64, inv->id, inv->n_payments,
				       now_us / US_PER_MS);
}

static bool pay(struct invoice *inv, const struct manual_entry *e, int64_t now_us,
		struct arena *mem, struct err *err)
{
	const struct payment *earlier = find_reference(inv, e->reference);
	const struct standing *s = &inv->standing;
	const bool note = inv->kind == KIND_CREDIT_NOTE;
	const int64_t today = now_us / US_PER_DAY;
	__int128 amount = note ? s->spare : s->balance;

	if (*e->amount &&
	    (!amount_parse(slice_str(e->amount), inv->decimals, &amount) || amount == 0))
		return err_set(err, ERR_INVALID,
			       "amount must be a decimal number other than 0, such as 12.50");
	if (e->date > today + 1) /* the operator's time zone may be ahead */
		return err_set(err, ERR_INVALID, "the date of a payment cannot be in the future");
	if (earlier)
		return !*e->amount || earlier->amount == amount ||
		       err_set(err, ERR_INVALID,
			       "a payment of %s with this reference is already recorded",
			       amount_text(earlier->amount, inv->decimals, mem));
	if (amount == 0)
		return s->status == INVOICE_PAID || refuse(inv, err);
	if (is_void(inv) && amount > 0)
		return refuse(inv, err);
	if (note ? amount < 0 || amount > s->spare : -amount > s->spare)
		return err_set(err, ERR_INVALID, "at most %s %s of %s can be paid back",
			       amount_text(s->spare, inv->decimals, mem), inv->currency,
			       inv->number);
	invoice_add_payment(inv,
			    (struct payment){ .source = PROVIDER_MANUAL,
					      .amount = amount,
					      .date = e->date ? e->date : today,
					      .at_us = now_us,
					      .reference = e->reference },
			    mem);
	if (inv->provider == PROVIDER_STRIPE)
		inv->payments[inv->n_payments - 1].tag = tag_of_last(inv, now_us, mem);
	return true;
}

static bool undo(struct invoice *inv, int64_t id, int64_t now_us, struct arena *mem,
		 struct err *err)
{
	if (id == 0 && inv->standing.status == INVOICE_WRITTEN_OFF) {
		inv->written_off = false;
		return true;
	}
	for (size_t i = inv->n_payments; i-- > 0;) {
		struct payment *p = &inv->payments[i];

		if (p->source != PROVIDER_MANUAL || (id ? id != (int64_t)i + 1 : p->undone))
			continue;
		if (!p->undone)
			invoice_record(inv, "undone", now_us, mem);
		p->undone = true;
		return true;
	}
	return err_set(err, ERR_INVALID, "%s has no %smanual entry to undo", inv->number,
		       id ? "such " : "");
}

static bool is_closed_at_stripe(const struct invoice *inv)
{
	return inv && inv->provider == PROVIDER_STRIPE && inv->request.state == REQUEST_PAID;
}

bool ledger_check_void(const struct ledger *l, const struct invoice *note, struct err *err)
{
	const struct invoice *own;

	if (note->kind != KIND_CREDIT_NOTE || is_void(note))
		return true;
	if (note->standing.paid > 0)
		return err_set(
			err, ERR_INVALID,
			"credit note %s was refunded in whole or in part, so it cannot be voided",
			note->number);
	for (const struct invoice *later = l->at + l->n - 1; later > note; later--) {
		const bool counts_it = !note->is_discount && !later->is_discount;

		if (counts_it && same_month(later, note) && !is_void(later))
			return err_set(err, ERR_INVALID,
				       "a later invoice counts on this credit note; void %s first",
				       later->number);
	}
	own = ledger_find(l, slice_str(note->credits));
	if (!is_closed_at_stripe(own) || own->standing.credited == 0)
		return true;
	return (!note->for_provider && !*note->provider_note) ||
	       err_set(err, ERR_INVALID,
		       "Stripe has closed invoice %s with this credit note, and cannot reopen it",
		       own->number);
}

bool invoice_enter(struct invoice *inv, const struct manual_entry *e, int64_t now_us,
		   struct arena *mem, struct err *err)
{
	const enum invoice_status status = inv->standing.status;

	switch (e->kind) {
	case ENTRY_PAY:
		return pay(inv, e, now_us, mem, err);
	case ENTRY_UNDO:
		return undo(inv, e->payment, now_us, mem, err);
	case ENTRY_WRITE_OFF:
		if (inv->kind == KIND_CREDIT_NOTE)
			return err_set(err, ERR_INVALID, "a credit note cannot be written off");
		if (inv->standing.balance == 0)
			return refuse(inv, err);
		inv->written_off = true;
		return true;
	case ENTRY_VOID:
		if (status == INVOICE_DEFERRED || status == INVOICE_REFUNDED ||
		    (status == INVOICE_PAID && inv->standing.paid > 0))
			return refuse(inv, err);
		if (inv->status != INVOICE_VOID)
			invoice_record(inv, "void", now_us, mem);
		inv->status = INVOICE_VOID;
		return true;
	}
	return true;
}
