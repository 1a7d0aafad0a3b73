#include "billing/transfer.h"

#include <strings.h>

#include "base/clock.h"

#define DUST_SHARE 1000
#define DUST_SHARE_OF_ANY \
	1000000 /* of a minimum for all currencies, whose unit may be worth much */

static bool is_addressed(const struct invoice *inv, const char *payer, const struct transfer *t)
{
	const struct payment_request *r = &inv->request;

	if (inv->provider != PROVIDER_EVM || r->chain != t->chain)
		return false;
	if (strcasecmp(r->from, t->from) != 0 && strcasecmp(payer, t->from) != 0)
		return false;
	return !strcasecmp(r->to, t->to) && !strcasecmp(r->token, t->token);
}

__int128 transfer_amount(const struct transfer *t, const struct invoice *inv)
{
	__int128 amount;

	return amount_from_units(t->units, (unsigned)t->places, inv->decimals, &amount) ? amount
											: 0;
}

/* Whether the transfer is `amount`, rounded up to the token's unit. */
static bool pays_exactly(const struct invoice *inv, const struct transfer *t, __int128 amount)
{
	__int128 units;

	return amount > 0 && amount_to_units(amount, inv->decimals, (unsigned)t->places, &units) &&
	       units == t->units;
}

/* How the manual entry with this id may be the same money as the transfer. */
static enum transfer_fit fit_of_entry(const struct invoice *inv, const char *payer, int64_t id,
				      const struct transfer *t)
{
	const struct payment *entry = &inv->payments[id - 1];
	__int128 left = entry->amount;

	if (entry->source != PROVIDER_MANUAL || entry->undone || inv->kind != KIND_INVOICE)
		return FIT_NONE;
	if (strcasestr(entry->reference, t->hash))
		return FIT_NAMED;
	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].duplicate_of == id)
			left = amount_add(left, -inv->payments[i].amount);
	if (left <= 0 || entry->at_us < t->at_us || strstr(entry->reference, "0x"))
		return FIT_NONE;
	if (pays_exactly(inv, t, left))
		return FIT_BY_HAND;
	return is_addressed(inv, payer, t) && inv->request.first_block <= t->block &&
			       inv->standing.balance == 0
		       ? FIT_BY_HAND_ROUGHLY
		       : FIT_NONE;
}

static enum transfer_fit fit_by_hand(const struct invoice *inv, const char *payer,
				     const struct transfer *t, int64_t *id)
{
	enum transfer_fit best = FIT_NONE;

	for (int64_t i = 1; i <= (int64_t)inv->n_payments; i++) {
		const enum transfer_fit fit = fit_of_entry(inv, payer, i, t);

		if (fit > best) {
			best = fit;
			*id = i;
		}
	}
	return best;
}

static enum transfer_fit fit_of_request(const struct invoice *inv, const char *payer,
					const struct transfer *t)
{
	const bool closing =
		inv->standing.status == INVOICE_VOID && !invoice_closed_at_provider(inv);

	if (!is_addressed(inv, payer, t) || inv->request.first_block > t->block)
		return FIT_NONE;
	if (inv->standing.balance == 0 && !closing)
		return FIT_SURPLUS;
	if (pays_exactly(inv, t, inv->standing.balance) ||
	    pays_exactly(inv, t, invoice_asked(inv) - inv->standing.paid))
		return FIT_EXACT;
	return closing ? FIT_SURPLUS : FIT_PART;
}

void transfer_match(const struct ledger *l, const char *payer, const struct transfer *t,
		    struct transfer_match *best)
{
	const char *currency = NULL;

	for (size_t i = 0; i < l->n; i++)
		if (is_addressed(&l->at[i], payer, t))
			currency = l->at[i].currency;
	for (size_t i = 0; i < l->n && currency; i++) {
		const struct invoice *inv = &l->at[i];
		const enum transfer_fit by_hand = fit_by_hand(inv, payer, t, &(int64_t){ 0 }),
					asked = fit_of_request(inv, payer, t);
		const enum transfer_fit fit = by_hand > asked ? by_hand : asked;

		if (fit == FIT_NONE || (fit != FIT_NAMED && strcmp(inv->currency, currency) != 0))
			continue;
		if (fit > best->fit ||
		    (fit == best->fit &&
		     (fit == FIT_SURPLUS || strcmp(inv->number, best->invoice->number) < 0)))
			*best = (struct transfer_match){ fit, inv };
	}
}

bool transfer_is_dust(const struct transfer *t, const char *currency, struct minimums minimums)
{
	__int128 minimum, amount;
	bool is_named;

	return minimum_of(minimums, currency, &minimum, &is_named) &&
	       amount_from_units(t->units, (unsigned)t->places, DECIMALS_MAX, &amount) &&
	       amount < minimum / (is_named ? DUST_SHARE : DUST_SHARE_OF_ANY);
}

void transfer_record(struct invoice *inv, const struct transfer *t, enum transfer_fit fit,
		     int64_t now_us, struct arena *mem)
{
	struct payment payment = { .source = PROVIDER_EVM,
				   .amount = transfer_amount(t, inv),
				   .date = (t->at_us ? t->at_us : now_us) / US_PER_DAY,
				   .at_us = now_us,
				   .reference = arena_printf(mem, "%s %s", t->hash, t->index) };

	for (size_t i = 0; i < inv->n_payments; i++) {
		const struct payment *p = &inv->payments[i];

		/* Release 430903fe kept only the hash. */
		if (p->source == PROVIDER_EVM &&
		    (!strcmp(p->reference, payment.reference) || !strcmp(p->reference, t->hash)))
			return;
	}
	if (fit == FIT_BY_HAND_ROUGHLY || fit >= FIT_BY_HAND)
		(void)fit_by_hand(inv, t->from, t, &payment.duplicate_of);
	invoice_add_payment(inv, payment, mem);
	if (inv->provider == PROVIDER_EVM)
		inv->request.transaction = t->hash;
}
