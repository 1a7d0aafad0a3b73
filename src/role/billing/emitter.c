#include "role/billing/emitter.h"

#include "base/log.h"
#include "http_client/retry.h"
#include "role/billing/collection.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/recovery.h"
#include "service/webhooks/queue.h"

#define CALLS_PER_HOLD 10 /* an entry is held for this many provider timeouts */
#define RETRY_MIN_US   US_PER_S

struct work {
	const struct billing_role *role;
	struct invoice_ref ref;
	struct provider_call call;
	json_t *invoice;
	const char *error; /* of the provider; "" if the call succeeded */
	int64_t retry_after_us;
	bool changed;
};

static const struct provider *provider_of(const json_t *invoice)
{
	if (doc_is(invoice, "provider", "stripe"))
		return &stripe_provider;
	if (doc_is(invoice, "provider", "evm"))
		return &evm_provider;
	if (doc_is(invoice, "provider", "http") || doc_is(invoice, "provider", "grpc"))
		return &external_provider;
	return NULL;
}

static void record_once(struct work *w, json_t *invoice, const char *state)
{
	const json_t *history = json_object_get(invoice, "history");

	for (size_t i = 0; i < json_array_size(history); i++)
		if (doc_is(json_array_get(history, i), "state", state))
			return;
	invoice_record(invoice, state, clock_wall_us(w->role->docs.clock));
}

/* An invoice that is sent late gives the owner as long to pay as any other. */
static void restart_term(const struct work *w, json_t *invoice)
{
	const int64_t today = usage_today(&w->role->docs);
	int64_t date, due;
	struct err err;

	if (day_parse(doc_text(invoice, "date"), "date", &date, &err) && date < today &&
	    day_parse(doc_text(invoice, "due"), "due", &due, &err))
		doc_set_text(invoice, "due", day_text(today + due - date, w->call.mem));
}

/* A payment counts even if the invoice was voided meanwhile, so that the next one subtracts it. */
static void apply_result(struct work *w, json_t *invoice)
{
	const enum payment_state state = w->call.state;
	json_t *payment = json_deep_copy(w->call.payment);

	doc_set_text(payment, "status", payment_state_name(state));
	json_object_del(payment, "error");
	if (doc_text(json_object_get(invoice, "payment"), "id").len == 0 &&
	    doc_text(payment, "id").len > 0)
		restart_term(w, invoice);
	json_object_set_new(invoice, "payment", payment);
	if (doc_text(payment, "id").len > 0 && state != PAYMENT_VOID)
		record_once(w, invoice, "sent");
	if (state == PAYMENT_FAILED)
		record_once(w, invoice, "failed");
	if (state == PAYMENT_PAID ||
	    (state == PAYMENT_VOID && doc_is(invoice, "status", "issued"))) {
		doc_set_text(invoice, "status", payment_state_name(state));
		record_once(w, invoice, payment_state_name(state));
	}
}

static void apply_error(struct work *w, json_t *invoice)
{
	if (!json_object_get(invoice, "payment"))
		json_object_set_new(invoice, "payment", json_object());
	doc_set_text(json_object_get(invoice, "payment"), "status", "unknown");
	doc_set_text(json_object_get(invoice, "payment"), "error", w->error);
}

static enum doc_step update_invoice(void *ctx, struct doc_edit *edit)
{
	CLEANUP(json_decref) json_t *before = json_deep_copy(edit->body);
	struct work *w = ctx;

	if (!invoice_closed_at_provider(edit->body))
		(*w->error ? apply_error : apply_result)(w, edit->body);
	if (invoice_overdue_days(edit->body, usage_today(&w->role->docs)) > 0)
		record_once(w, edit->body, "past_due");
	w->changed = !json_equal(json_object_get(before, "history"),
				 json_object_get(edit->body, "history"));
	json_decref(w->invoice);
	w->invoice = json_deep_copy(edit->body);
	return json_equal(before, edit->body) ? DOC_KEEP : DOC_PUT;
}

/* The invoice is durable before its provider hears of it.  A provider's failure is no fault. */
static bool call_provider(struct work *w, struct err *err)
{
	const struct documents *docs = &w->role->docs;
	const struct provider *provider = provider_of(w->invoice);
	CLEANUP(json_decref) json_t *account = NULL;
	provider_fn *fn;
	struct err why;

	if (!accounts_get(docs, w->ref.owner, &account, err) ||
	    !store_sync(docs->store, store_mark(docs->store), err))
		return false;
	w->call.invoice = w->invoice;
	w->call.account = account;
	w->call.retry_after_us = &w->retry_after_us;
	json_object_update_new(w->call.payment,
			       json_deep_copy(json_object_get(w->invoice, "payment")));
	if (!doc_is(w->invoice, "status", "issued"))
		fn = provider->void_invoice;
	else if (doc_text(w->call.payment, "id").len > 0)
		fn = provider->get_invoice;
	else
		fn = provider->create_invoice;
	if (fn(&w->call, &why))
		return true;
	w->error = arena_printf(w->call.mem, "%s", why.text);
	if (!doc_is(w->call.payment, "error", w->error))
		log_err(LOG_WARN, &why, "the payment provider failed; retrying");
	return true;
}

static enum doc_step set_announced(void *count, struct doc_edit *edit)
{
	doc_set_int(edit->body, "announced", *(int64_t *)count);
	return DOC_PUT;
}

/* Queues a webhook message for each state that has none yet. */
static bool announce(struct work *w, struct err *err)
{
	const struct documents *docs = &w->role->docs;
	const json_t *history = json_object_get(w->invoice, "history");
	int64_t next = doc_int(w->invoice, "announced");
	CLEANUP(json_decref) json_t *endpoints = NULL;

	invoice_present(w->invoice, usage_today(docs));
	invoice_hide_error(w->invoice);
	if (w->changed)
		w->role->invoice_changed(w->role->ctx, w->invoice);
	if (next >= (int64_t)json_array_size(history))
		return true;
	if (!endpoints_list(docs, &endpoints, err))
		return false;
	for (; next < (int64_t)json_array_size(history); next++) {
		const char *state = doc_string(json_array_get(history, (size_t)next), "state");
		CLEANUP(json_decref)
		json_t *message =
			webhook_message(docs, arena_printf(w->call.mem, "invoice.%s", state),
					doc_string(w->invoice, "id"), w->invoice);

		if (!webhook_publish(docs, endpoints, w->ref.owner, message, err))
			return false;
	}
	w->role->webhooks_queued(w->role->ctx);
	return documents_edit(docs, invoice_name(w->ref), set_announced, &next, err);
}

static bool advance(struct work *w, struct open_invoice *entry, struct err *err)
{
	const struct documents *docs = &w->role->docs;
	bool more_to_unpin = false, is_open;
	struct slice checked = { 0 };
	enum hold hold;

	if (!recovery_hold(docs, WORK_BILLING, &hold, err))
		return false;
	if (hold) /* since the step began */
		return true;
	if (!documents_get(docs, invoice_name(w->ref), &w->invoice, err))
		return false;
	if (!w->invoice) { /* its issuer has not written it yet, or has crashed */
		if (entry->woken_at < clock_wall_us(docs->clock) - US_PER_DAY)
			entry->wait_us = -1;
		return true;
	}
	if ((!invoice_closed_at_provider(w->invoice) && !call_provider(w, err)) ||
	    !documents_edit(docs, invoice_name(w->ref), update_invoice, w, err))
		return false;
	is_open = doc_is(w->invoice, "status", "issued") && doc_is(w->invoice, "kind", "invoice");
	if (is_open && !*w->error)
		checked = w->ref.number;
	if (!announce(w, err) ||
	    !collection_review(w->role, w->ref.owner, checked, &more_to_unpin, err))
		return false;
	if (!is_open && invoice_closed_at_provider(w->invoice))
		entry->wait_us = -1;
	else if (w->call.more || more_to_unpin)
		entry->wait_us = 0;
	return true;
}

/* The jitter is derived from the invoice, so that a simulation stays repeatable. */
static int64_t retry_wait_us(const struct work *w, uint64_t failures, int64_t max_us)
{
	const uint64_t random = (uint64_t)slice_hash(w->ref.owner) * slice_hash(w->ref.number);
	const int64_t wait_us = http_retry_wait_us((struct backoff){ RETRY_MIN_US, max_us, 2 },
						   failures, w->retry_after_us, random);

	return wait_us < max_us ? wait_us : max_us;
}

static bool visit(void *ctx, struct open_invoice *entry)
{
	const struct billing_role *role = ctx;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *payment = json_object();
	struct work w = { role,
			  entry->ref,
			  { &role->providers, &role->docs, role->fetcher, mem, .payment = payment },
			  .error = "" };
	const int64_t check_us = role->providers.settings->check_us;
	struct err err;
	bool ok;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(entry->ref.owner));
	LOG_FIELD("invoice", "%.*s", SLICE_FMT(entry->ref.number));

	entry->wait_us = check_us;
	ok = advance(&w, entry, &err);
	json_decref(w.invoice);
	if (!ok)
		log_err(LOG_ERROR, &err, "cannot process an invoice; retrying");
	if (ok && !*w.error)
		entry->failures = 0;
	else
		entry->wait_us = retry_wait_us(&w, (uint64_t)entry->failures++, check_us);
	return !atomic_load(role->stopping);
}

bool emitter_step(const struct billing_role *role, int64_t *wait_us, struct err *err)
{
	const struct billing_settings *s = role->providers.settings;
	struct open_invoice_walk walk = { CALLS_PER_HOLD * s->timeout_us, s->check_us, visit,
					  (void *)role, s->poll_us };
	enum hold hold;

	if (!recovery_hold(&role->docs, WORK_BILLING, &hold, err) ||
	    (!hold && !open_invoices_walk(&role->docs, &walk, err)))
		return false;
	*wait_us = walk.wait_us;
	return true;
}
