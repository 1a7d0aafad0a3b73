/* The routes for payments, and for transfers that belong to no invoice. */
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/transfers.h"

/* ---- payments ---- */

struct listing {
	struct month month; /* of the payments' dates; zero: all */
	json_t *payments;
};

static const char *kind_of(const struct invoice *inv, const struct payment *p)
{
	if (p->is_balance)
		return "customer_balance";
	if (inv->kind == KIND_CREDIT_NOTE)
		return "refund";
	if (p->amount > 0)
		return "payment";
	return p->source == PROVIDER_MANUAL ? "refund" : "correction";
}

/* Money that goes to the customer is negative. */
static void add_row(const struct listing *l, const struct invoice *inv, struct payment p,
		    const char *kind, struct arena *mem)
{
	const __int128 amount = inv->kind == KIND_CREDIT_NOTE ? -p.amount : p.amount;
	json_t *row;

	if (l->month.end && (p.date < l->month.first || p.date >= l->month.end))
		return;
	row = json_pack("{ss ss ss ss ss ss ss}", "date", day_text(p.date, mem), "owner",
			inv->owner, "invoice", inv->number, "kind", kind, "source",
			provider_name(p.source), "amount", amount_text(amount, inv->decimals, mem),
			"currency", inv->currency);
	if (inv->serial)
		doc_set_int(row, "serial", inv->serial);
	doc_set_text(row, "reference", p.reference);
	json_array_append_new(l->payments, row);
}

static bool list_owner(const struct documents *docs, struct slice owner, void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ledger ledger;

	if (!invoices_read(docs, owner, mem, &ledger, err))
		return false;
	for (const struct invoice *inv = ledger.at; inv < ledger.at + ledger.n; inv++) {
		const struct invoice_refunds refunds = invoice_refunds(inv, mem);

		for (size_t i = 0; i < inv->n_payments; i++)
			if (payment_counts(inv, &inv->payments[i]))
				add_row(ctx, inv, inv->payments[i], kind_of(inv, &inv->payments[i]),
					mem);
		for (size_t i = 0; i < refunds.n; i++)
			add_row(ctx, inv, refunds.at[i], "refund", mem);
	}
	return true;
}

bool v1_list_payments(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_pack("{s[]}", "payments");
	struct listing l = { .payments = json_object_get(reply, "payments") };
	struct slice owner;

	if (!owner_or_all(c, &owner))
		return true;
	if (!read_period(c, &l.month, err))
		return false;
	if (slice_eq(owner, ALL_OWNERS) ? !for_page_of_owners(c, true, list_owner, &l, reply, err)
					: !list_owner(DOCS(c), owner, &l, err))
		return false;
	return reply_new(c, TAKE(reply));
}

/* ---- unmatched transfers ---- */

static bool add_listed(void *rows, const struct unmatched_transfer *u, struct err *err UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *row = json_pack("{ss ss}", "id", transfer_id(&u->transfer, mem), "amount",
				transfer_amount_text(&u->transfer, mem));

	fields_write(&(struct field_context){ .mem = mem, .hide = FIELD_PRIVATE },
		     unmatched_transfer_fields, u, row);
	json_array_append_new(rows, row);
	return true;
}

struct dust {
	struct arena *mem;
	struct dust_sum {
		struct transfer sum; /* its token, places and units */
		const char *currency;
		int64_t count;
	} *at;
	size_t n, room;
};

static bool add_dust(void *ctx, const struct unmatched_transfer *u, struct err *err UNUSED)
{
	struct dust *d = ctx;
	size_t i = 0;

	while (i < d->n && strcmp(d->at[i].sum.token, u->transfer.token) != 0)
		i++;
	if (i == d->n) {
		d->at = arena_grow(d->mem, d->at, d->n, &d->room, sizeof(*d->at));
		d->at[d->n++] = (struct dust_sum){
			.sum = { .token = arena_printf(d->mem, "%s", u->transfer.token),
				 .places = u->transfer.places },
			.currency = arena_printf(d->mem, "%s", u->currency)
		};
	}
	d->at[i].sum.units = amount_add(d->at[i].sum.units, u->transfer.units);
	d->at[i].count++;
	return true;
}

bool v1_list_unmatched(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *rows = json_array();
	struct dust dust = { .mem = c->mem };

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c))
		return true;
	if (!transfers_each(DOCS(c), false, add_listed, rows, err) ||
	    !transfers_each(DOCS(c), true, add_dust, &dust, err))
		return false;
	for (size_t i = 0; i < dust.n; i++) {
		const struct dust_sum *d = &dust.at[i];

		json_array_append_new(
			rows,
			json_pack("{ss ss ss sI ss}", "id", "dust", "amount",
				  transfer_amount_text(&d->sum, c->mem), "currency", d->currency,
				  "count", (json_int_t)d->count, "reason",
				  arena_printf(c->mem, "the sum of negligible transfers (%lld)",
					       (long long)d->count)));
	}
	return reply_new(c, json_pack("{sO}", "transfers", rows));
}

static bool dismiss(void *call, const struct unmatched_transfer *transfer, struct err *err)
{
	const struct call *c = call;

	return transfers_dismiss(DOCS(c), transfer, err);
}

bool v1_dismiss_transfer(struct call *c, struct err *err)
{
	struct unmatched_transfer *u;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c))
		return true;
	if (slice_eq_str(c->params[0], "dust")) {
		c->target = "dust";
		return transfers_each(DOCS(c), true, dismiss, c, err) &&
		       reply_new(c, json_object());
	}
	if (!transfers_find(DOCS(c), c->params[0], c->mem, &u, err))
		return false;
	if (!u)
		return reply_missing(c, "unmatched transfer");
	c->target = arena_printf(c->mem, "transfer %s of %s %s", transfer_id(&u->transfer, c->mem),
				 transfer_amount_text(&u->transfer, c->mem), u->currency);
	if (!dismiss(c, u, err))
		return false;
	return reply_new(c, json_object());
}
