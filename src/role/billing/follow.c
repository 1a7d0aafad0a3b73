#include "role/billing/follow.h"

#include "base/log.h"
#include "service/billing/accounts.h"
#include "service/billing/credits.h"
#include "service/billing/serials.h"

struct provider_call follow_blank_call(const struct billing_role *role, struct arena *mem)
{
	return (struct provider_call){ &role->providers, &role->docs, role->fetcher, mem,
				       .report.request = invoice_blank().request };
}

static bool observe(const void *report, struct invoice *invoice, int64_t now_us, struct arena *mem,
		    struct err *err UNUSED)
{
	invoice_observe(invoice, report, now_us, mem);
	return true;
}

static bool cover_refund(const struct documents *docs, const struct invoice *invoice,
			 struct err *err)
{
	if (!invoice || invoice->standing.given_back == 0)
		return true;
	return credits_cover_refund(docs, invoice_ref_of(invoice), err);
}

bool follow_invoice(const struct billing_role *role, struct following *f, struct arena *mem,
		    struct err *err)
{
	const struct documents *docs = &role->docs;
	struct invoice_change *change = &f->change;
	struct account *account = arena_new_of(mem, struct account);
	struct provider_call *call = &f->call;
	enum provider_verb verb;

	*call = follow_blank_call(role, mem);
	if (!invoices_change(docs, change, mem, err))
		return false;
	if (change->invoice && change->invoice->needs_serial && !f->only_ask &&
	    (!serials_assign(docs, change->ref, err) || !invoices_change(docs, change, mem, err)))
		return false;
	verb = change->invoice ? invoice_verb(change->invoice, clock_wall_us(docs->clock))
			       : VERB_NONE;
	if (f->only_ask ? verb != VERB_ASK && verb != VERB_WATCH : verb == VERB_NONE)
		return cover_refund(docs, change->invoice, err);
	/* The invoice is durable before its provider hears of it. */
	if (!accounts_get(docs, change->ref.owner, mem, account, err) ||
	    !store_sync(docs->store, store_mark(docs->store), err))
		return false;
	call->ledger = &change->ledger;
	call->invoice = change->invoice;
	call->account = account;
	call->fresh = f->fresh;
	call->read_only = f->only_ask;
	call->report =
		(struct provider_report){ .verb = verb, .request = change->invoice->request };
	provider_run(call);
	if (*call->report.request.error &&
	    strcmp(call->report.request.error, change->invoice->request.error) != 0)
		log_warn("the payment provider failed; retrying: %s", call->report.request.error);
	/* Credit notes come first, because an invoice that is closed may not be read again. */
	if (!credits_follow_provider(docs, change->ref, &call->report, err))
		return false;
	change->apply = observe;
	change->ctx = &call->report;
	return invoices_change(docs, change, mem, err) && cover_refund(docs, change->invoice, err);
}
