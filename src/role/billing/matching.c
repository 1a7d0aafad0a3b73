#include "role/billing/matching.h"

#include "role/billing/evm_scan.h"
#include "role/billing/follow.h"
#include "role/billing/stripe.h"
#include "service/billing/accounts.h"
#include "service/billing/prices.h"
#include "service/billing/reconciliation.h"
#include "service/billing/serials.h"

struct matching {
	const struct billing_role *role;
	struct arena *mem;
	struct reconciliation state;
};

static void note(struct matching *m, const struct invoice *inv, const char *text)
{
	reconciliation_note(&m->state, (struct finding){ inv->owner, inv->number, text }, true,
			    m->mem);
}

static const char *money(const struct matching *m, const struct invoice *inv, __int128 amount)
{
	return arena_printf(m->mem, "%s %s", amount_text(amount, inv->decimals, m->mem),
			    inv->currency);
}

/* Several installations may share a Stripe account. */
static bool is_ours(const struct matching *m, const struct stripe_invoice *theirs,
		    const struct account *account)
{
	const struct invoice *inv = &theirs->invoice;
	const char *released = arena_printf(m->mem, "invoice %s %s", inv->owner, inv->number);

	return (*theirs->customer && !strcmp(theirs->customer, account->stripe_customer)) ||
	       !strcmp(inv->id, invoice_id_of(&m->role->docs, inv, m->mem)) ||
	       !strcmp(inv->id, doc_id_of(&m->role->docs, released, m->mem));
}

static bool set_customer(void *id, struct account *account, struct arena *mem UNUSED,
			 struct err *err UNUSED)
{
	if (!*account->stripe_customer)
		account->stripe_customer = id;
	return true;
}

static bool adopt(const void *theirs, struct invoice *ours, int64_t now_us UNUSED,
		  struct arena *mem UNUSED, struct err *err UNUSED)
{
	const struct invoice *t = theirs;

	if (!*ours->request.id) {
		ours->request = t->request;
		ours->due = t->due > ours->due ? t->due : ours->due;
	}
	if (ours->needs_serial && t->serial) {
		ours->serial = t->serial;
		ours->needs_serial = false;
	}
	return true;
}

static bool recover(struct matching *m, struct invoice inv, const struct account *account,
		    struct err *err)
{
	const struct documents *docs = &m->role->docs;
	const __int128 net = inv.net;
	struct seller seller;

	if (!accounts_seller(docs, NULL, m->mem, &seller, err))
		return false;
	inv.seller = seller.party;
	inv.buyer = account->buyer;
	inv.recovered = true;
	inv.net = 0;
	invoice_add_line(&inv,
			 (struct invoice_line){ .description =
							"Storage, as invoiced through Stripe",
						.price = "",
						.arithmetic = "",
						.amount = net },
			 m->mem);
	invoice_record(&inv, "issued", inv.date * US_PER_DAY, m->mem);
	invoice_record(&inv, "sent", inv.date * US_PER_DAY, m->mem);
	inv.announced = (int64_t)inv.n_history;
	note(m, &inv, arena_printf(m->mem, "recovered from Stripe: %s", money(m, &inv, inv.total)));
	return accounts_enter_owner(docs, slice_str(inv.owner), err) &&
	       invoices_create(docs, &inv, &(bool){ false }, err);
}

static bool match_invoice(struct matching *m, const struct stripe_invoice *theirs, struct err *err)
{
	const struct documents *docs = &m->role->docs;
	const struct invoice *inv = &theirs->invoice, *ours;
	const struct invoice_ref ref = invoice_ref_of(inv);
	struct account account;
	struct ledger ledger;

	if (!accounts_get(docs, ref.owner, m->mem, &account, err) ||
	    !invoices_read(docs, ref.owner, m->mem, &ledger, err))
		return false;
	ours = ledger_find(&ledger, ref.number);
	if ((ours && !strcmp(ours->request.id, inv->request.id) && ours->total == inv->total &&
	     !ours->recovered) ||
	    !is_ours(m, theirs, &account))
		return true;
	if (!accounts_edit(docs, ref.owner, set_customer, (void *)theirs->customer, m->mem, NULL,
			   err) ||
	    !serials_skip_to(docs, inv->serial, err) ||
	    (inv->serial && !serials_index(docs, inv->serial, ref, err)))
		return false;
	if (!ours)
		return recover(m, *inv, &account, err);
	if (strcmp(ours->id, inv->id) != 0 || ours->total != inv->total ||
	    (*ours->request.id && strcmp(ours->request.id, inv->request.id) != 0)) {
		note(m, inv,
		     arena_printf(
			     m->mem,
			     "Stripe's %s has this number too and is for %s; check both by hand",
			     inv->request.id, money(m, inv, inv->total)));
		return true;
	}
	return invoices_change(docs, &(struct invoice_change){ ref, adopt, inv }, m->mem, err);
}

static bool match_stripe(struct matching *m, struct err *err)
{
	struct provider_call call = follow_blank_call(m->role, m->mem);
	struct stripe_invoice *page;
	size_t n = 0;
	bool used;

	if (!prices_use(&m->role->docs, PROVIDER_STRIPE, &used, err) ||
	    ((used || *m->role->providers.settings->stripe.key) &&
	     !stripe_list(&call, &m->state.cursor, &page, &n, err)))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!match_invoice(m, &page[i], err))
			return false;
	m->state.checked += (int64_t)n;
	m->state.phase += !*m->state.cursor;
	return true;
}

/* An error that will not pass by itself concerns only that invoice. */
static bool match_open(void *ctx, const struct open_invoice *entry, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct following f = { { entry->ref }, .only_ask = true };
	struct matching *m = ctx;
	const struct invoice *inv;

	if (atomic_load(m->role->stopping))
		return err_set(err, ERR_CANCELED, "shutting down");
	if (!follow_invoice(m->role, &f, mem, err))
		return false;
	inv = f.change.invoice;
	if (f.call.report.verb == VERB_NONE || !inv)
		return true;
	m->state.checked++;
	if (*inv->request.error && !f.call.report.request.permanent)
		return err_set(err, ERR_UNAVAILABLE, "invoice %s of %s: %s", inv->number,
			       inv->owner, inv->request.error);
	if (*inv->request.error)
		reconciliation_note(&m->state,
				    (struct finding){ inv->owner, inv->number, inv->request.error },
				    false, m->mem);
	else if (f.call.report.verb == VERB_ASK && inv->standing.status != INVOICE_ISSUED)
		note(m, inv,
		     arena_printf(m->mem, "it has become %s",
				  invoice_status_name(inv->standing.status)));
	return true;
}

/* The daily run has been paused since the restore, so its last day is that of the backup. */
static bool match_chain(struct matching *m, struct err *err)
{
	struct provider_call call = follow_blank_call(m->role, m->mem);
	CLEANUP(json_decref) json_t *metering = NULL;
	struct evm_scan scan = { .error = "" };
	int64_t chain;
	bool used;

	if (!prices_use(&m->role->docs, PROVIDER_EVM, &used, err) ||
	    !documents_get(&m->role->docs, metering_name(), &metering, err))
		return false;
	if (used || *m->role->providers.settings->evm.url) {
		if ((*m->state.cursor
			     ? !evm_number(&call, "eth_chainId", &chain, err)
			     : !evm_scan_look_back(&call, metering_last_run(metering) * US_PER_DAY,
						   &chain, err)) ||
		    !evm_scan_refresh(&call, chain, 0, &scan, err))
			return false;
		m->state.cursor = "scanning";
	}
	if (*scan.error)
		return err_set(err, ERR_UNAVAILABLE, "%s", scan.error);
	m->state.phase += !call.more;
	return true;
}

bool matching_step(const struct billing_role *role, bool *more, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct matching m = { role, mem };
	struct err why;
	bool ok;

	if (!reconciliation_read(&role->docs, mem, &m.state, err))
		return false;
	if (m.state.phase == RECONCILE_NONE || m.state.phase >= RECONCILE_DONE)
		return true;
	if (m.state.phase == RECONCILE_OPEN) {
		ok = open_invoices_each(&role->docs, match_open, &m, &why);
		m.state.phase++;
	} else {
		ok = (m.state.phase == RECONCILE_STRIPE ? match_stripe : match_chain)(&m, &why);
	}
	if (!ok && why.code == ERR_CANCELED)
		return true;
	if (!ok) {
		m.state.phase = RECONCILE_FAILED;
		m.state.error = provider_error_text(&why, mem);
	}
	*more = true;
	return reconciliation_write(&role->docs, &m.state, err);
}
