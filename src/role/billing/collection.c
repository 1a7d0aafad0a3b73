#include "role/billing/collection.h"

#include <inttypes.h>

#include "base/log.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/recovery.h"
#include "service/webhooks/queue.h"

#define UNPIN_PAGE  200
#define REVIEWS_MAX 10

struct review {
	const struct billing_role *role;
	struct slice owner;
	struct debt_review facts;
	json_t *debt; /* as stored afterwards */
	bool changed;
};

/* Whether overdue invoices in this currency exceed the credit notes that were not refunded. */
static bool owes(json_t *invoices, struct slice currency, int64_t today)
{
	__int128 balance = 0, amount;

	for (void *it = json_object_iter(invoices); it; it = json_object_iter_next(invoices, it)) {
		const json_t *invoice = json_object_iter_value(it);
		bool credit = doc_is(invoice, "kind", "credit_note") &&
			      doc_is(invoice, "status", "issued");

		if (slice_eq(doc_text(invoice, "currency"), currency) &&
		    (credit || invoice_overdue_days(invoice, today) > 0) &&
		    signed_decimal_parse(doc_text(invoice, "total"), DECIMALS_MAX, &amount))
			balance += amount;
	}
	return balance > 0;
}

static bool read_facts(struct review *r, struct slice checked, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;
	bool unknown = false;

	r->facts = (struct debt_review){ usage_today(&r->role->docs) };
	if (!invoices_list(&r->role->docs, r->owner, &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		const json_t *invoice = json_object_iter_value(it);
		int64_t days = invoice_overdue_days(invoice, r->facts.today);

		if (days == 0 || !owes(all, doc_text(invoice, "currency"), r->facts.today))
			continue;
		unknown |= doc_is(json_object_get(invoice, "payment"), "status", "unknown");
		if (days > r->facts.overdue_days) { /* the oldest decides the stage */
			r->facts.overdue_days = days;
			r->facts.confirmed = slice_eq(doc_text(invoice, "number"), checked);
		}
	}
	r->facts.confirmed &= !unknown;
	return true;
}

static enum doc_step apply_facts(void *ctx, struct doc_edit *edit)
{
	struct review *r = ctx;
	const struct billing_settings *s = r->role->providers.settings;
	const struct debt_policy policy = { s->debt.restrict_days, s->debt.unpin_days,
					    (enum debt_unpin)s->debt.unpin };
	const struct debt was = account_debt(edit->body);
	const struct debt is = json_is_true(json_object_get(edit->body, "hold"))
				       ? (struct debt){ DEBT_NONE }
				       : debt_next(&policy, was, r->facts);

	json_decref(r->debt);
	r->debt = json_object();
	json_object_update(r->debt, json_object_get(edit->body, "debt"));
	r->changed = is.stage != was.stage || is.days != was.days || is.last_day != was.last_day;
	if (!r->changed)
		return DOC_KEEP;
	doc_set_text(r->debt, "stage", debt_stage_name(is.stage));
	doc_set_int(r->debt, "days", is.days);
	doc_set_int(r->debt, "last_day", is.last_day);
	doc_set_int(r->debt, "changes", doc_int(r->debt, "changes") + (is.stage != was.stage));
	json_object_set(edit->body, "debt", r->debt);
	return DOC_PUT;
}

static enum doc_step set_announced(void *changes, struct doc_edit *edit)
{
	doc_set_int(json_object_get(edit->body, "debt"), "announced", *(int64_t *)changes);
	return DOC_PUT;
}

static bool announce(const struct review *r, struct arena *mem, struct err *err)
{
	const struct documents *docs = &r->role->docs;
	const char *stage = doc_string(r->debt, "stage");
	int64_t changes = doc_int(r->debt, "changes");
	CLEANUP(json_decref) json_t *endpoints = NULL;
	CLEANUP(json_decref) json_t *message = NULL;
	CLEANUP(json_decref) json_t *data = NULL;
	struct owner_usage usage;
	uint64_t pins = 0;

	if (changes == doc_int(r->debt, "announced"))
		return true;
	if (!store_usage(docs->store, r->owner, &usage, err) ||
	    !endpoints_list(docs, &endpoints, err))
		return false;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		pins += usage.pins[i];
	data = json_pack("{ss%sssIsIsI}", "owner", r->owner.ptr, r->owner.len, "stage", stage,
			 "overdue_days", (json_int_t)r->facts.overdue_days, "pins",
			 (json_int_t)pins, "bytes", (json_int_t)usage.bytes);
	message = webhook_message(docs, arena_printf(mem, "debt.%s", stage),
				  arena_printf(mem, "%.*s %" PRId64, SLICE_FMT(r->owner), changes),
				  data);
	if (!webhook_publish(docs, endpoints, r->owner, message, err))
		return false;
	r->role->webhooks_queued(r->role->ctx);
	log_info("debt collection for this owner has reached the stage '%s'; it has %" PRIu64
		 " pins",
		 stage, pins);
	return documents_edit(docs, account_name(r->owner), set_announced, &changes, err);
}

/* The log names each CID, so that the content can be pinned again. */
static bool unpin_page(const struct review *r, bool *more, struct arena *mem, struct err *err)
{
	struct audit_job job = { r->role->audit, r->owner, "debt", "an invoice is overdue" };
	const struct pins_call call = { .owner = r->owner,
					.route = SLICE_LIT("debt"),
					.guard = { &job, .record = audit_job_removed } };
	struct pins_result *results = arena_new_array(mem, struct pins_result, UNPIN_PAGE);
	struct pin_target *targets = arena_new_array(mem, struct pin_target, UNPIN_PAGE);
	struct store *store = r->role->docs.store;
	struct pin_page page;
	uint64_t mark;

	if (!store_list(store, r->owner, &(struct pin_filter){ 0 }, (struct slice){ 0 }, UNPIN_PAGE,
			mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		char text[CID_TEXT_MAX];
		struct cid cid;

		if (!cid_decode(page.rows[i].cid, &cid, err))
			return false;
		cid_text(&cid, (char)page.rows[i].cid_base, text);
		log_warn("unpinning the CID %s, because its owner has not paid an overdue invoice",
			 text);
		targets[i].id = page.rows[i].request_id;
	}
	*more = page.n == UNPIN_PAGE;
	return page.n == 0 ||
	       (pins_remove(r->role->pins, &call, targets, page.n, mem, results, &mark, err) &&
		store_sync(store, mark, err));
}

bool collection_review(const struct billing_role *role, struct slice owner, struct slice checked,
		       bool *more, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct review r = { role, owner, .changed = true };
	enum hold hold;
	bool ok = recovery_hold(&role->docs, WORK_BILLING, &hold, err);

	if (ok && hold) /* since the provider was called */
		return true;
	/* Reviews again after each write, in case a payment was recorded meanwhile. */
	for (int i = 0; ok && r.changed && i < REVIEWS_MAX; i++)
		ok = read_facts(&r, checked, err) &&
		     documents_edit(&role->docs, account_name(owner), apply_facts, &r, err) &&
		     announce(&r, mem, err);
	if (ok && r.facts.confirmed && debt_stage_of(doc_text(r.debt, "stage")) == DEBT_UNPINNING)
		ok = unpin_page(&r, more, mem, err);
	json_decref(r.debt);
	return ok;
}
