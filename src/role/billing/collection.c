#include "role/billing/collection.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/counted.h"
#include "base/log.h"
#include "role/billing/follow.h"
#include "service/billing/accounts.h"
#include "service/billing/removed_pins.h"
#include "service/billing/transfers.h"
#include "service/billing/usage.h"
#include "service/recovery.h"
#include "service/removal.h"
#include "service/webhooks/queue.h"

#define UNPIN_PAGE   200
#define REVIEWS_MAX  10
#define RESEND_DAYS  4 /* a webhook message is abandoned after about three */
#define FINAL_NOTICE "debt.final_notice"

struct review {
	const struct billing_role *role;
	struct collection *c;
	struct arena *mem;
	struct ledger ledger;
	struct debt_review facts;
	struct account account;  /* as stored afterwards */
	int64_t accepted_notice; /* the removal day in the notice that facts.accepted_on is about */
	bool changed;
	uint64_t pins, bytes;
};

static struct debt_policy policy_of(const struct review *r)
{
	const struct billing_settings *s = r->role->providers.settings;

	return (struct debt_policy){ s->debt.restrict_days, s->debt.unpin_days,
				     (enum debt_unpin)s->debt.unpin };
}

static bool apply_facts(void *ctx, struct account *account, struct arena *mem UNUSED,
			struct err *err UNUSED)
{
	struct review *r = ctx;
	const struct debt_policy policy = policy_of(r);
	const struct debt was = account->debt;
	struct debt_review facts = r->facts;
	struct debt is = { DEBT_NONE };

	if (was.removal_day != r->accepted_notice) /* another process has given a newer one */
		facts.accepted_on = 0;
	if (!account->hold && account->exempt != EXEMPT_YES)
		is = debt_step(&policy, was, facts);
	r->changed = is.stage != was.stage || is.days != was.days || is.last_day != was.last_day ||
		     is.removal_day != was.removal_day;
	r->changed |= is.notice_waits != was.notice_waits;
	account->debt = is;
	account->debt_changes += is.stage != was.stage;
	if (is.removal_day == 0)
		account->removal_announced = account->notice_queued_on = 0;
	return true;
}

static bool count_pins(struct review *r, struct err *err)
{
	struct owner_usage usage;

	if (!store_usage(r->role->docs.store, r->c->owner, &usage, err))
		return false;
	r->pins = 0;
	r->bytes = usage.bytes;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		r->pins += usage.pins[i];
	return true;
}

/* The caller releases its data. */
static struct webhook_event event_of(const struct review *r, const char *type, const char *cause)
{
	const struct debt *debt = &r->account.debt;

	return (struct webhook_event){
		.owner = r->c->owner,
		.type = type,
		.cause = arena_printf(r->mem, "%.*s %s", SLICE_FMT(r->c->owner), cause),
		.data = json_pack("{ss%sssIsIsIss*}", "owner", r->c->owner.ptr, r->c->owner.len,
				  "stage", debt_stage_name(debt->stage), "overdue_days",
				  (json_int_t)r->facts.overdue_days, "pins", (json_int_t)r->pins,
				  "bytes", (json_int_t)r->bytes, "removal_date",
				  debt->removal_day ? day_text(debt->removal_day, r->mem) : NULL),
		.wants_receipt = strcmp(type, FINAL_NOTICE) == 0,
	};
}

static bool publish(const struct review *r, const char *type, const char *cause, struct err *err)
{
	const struct documents *docs = &r->role->docs;
	const struct webhook_event event = event_of(r, type, cause);
	CLEANUP(json_decref) json_t *data UNUSED = event.data;
	struct endpoints endpoints;

	if (!endpoints_for(docs, r->c->owner, r->mem, &endpoints, err) ||
	    !webhook_publish(docs, &endpoints, &event, err))
		return false;
	r->role->webhooks_queued(r->role->ctx, r->c->owner);
	return true;
}

static bool set_queued(void *today, struct account *account, struct arena *mem UNUSED,
		       struct err *err UNUSED)
{
	account->notice_queued_on = *(int64_t *)today;
	return true;
}

/* The operator's endpoints that should carry the final notice and have not accepted it.  *last_day is
 * that of the last acceptance, or else of the notice. */
static bool find_missing(const struct review *r, const struct webhook_event *notice,
			 struct endpoints *missing, int64_t *last_day, struct err *err)
{
	const struct documents *docs = &r->role->docs;
	size_t n = 0;

	if (!endpoints_for(docs, SLICE_LIT(""), r->mem, missing, err))
		return false;
	*last_day = 0;
	for (size_t i = 0; i < missing->n; i++) {
		int64_t at_us;

		if (!webhook_wants(&missing->at[i], r->c->owner, FINAL_NOTICE))
			continue;
		if (!webhook_accepted(docs, &missing->at[i], notice->owner,
				      webhook_message_id(docs, notice, r->mem), &at_us, err))
			return false;
		if (at_us == 0)
			missing->at[n++] = missing->at[i];
		else if (at_us / US_PER_DAY > *last_day)
			*last_day = at_us / US_PER_DAY;
	}
	missing->n = n;
	if (*last_day == 0 || *last_day > r->facts.today)
		*last_day = r->facts.today;
	return true;
}

/* Sets facts.accepted_on, and queues the notice again where it may have been abandoned. */
static bool follow_final_notice(struct review *r, struct err *err)
{
	const struct documents *docs = &r->role->docs;
	const struct account *a = &r->account;
	struct webhook_event notice;
	struct endpoints missing;
	int64_t day, today = r->facts.today;

	if (!a->debt.notice_waits || a->removal_announced != a->debt.removal_day)
		return true;
	if (!count_pins(r, err))
		return false;
	notice = event_of(r, FINAL_NOTICE, day_text(a->debt.removal_day, r->mem));
	CLEANUP(json_decref) json_t *data UNUSED = notice.data;

	if (!find_missing(r, &notice, &missing, &day, err))
		return false;
	r->accepted_notice = a->debt.removal_day;
	r->facts.accepted_on = missing.n == 0 ? day : 0;
	r->c->notice_is_late = missing.n > 0 && today > a->debt.removal_day - FINAL_NOTICE_DAYS;
	if (missing.n == 0 || llabs(today - a->notice_queued_on) < RESEND_DAYS)
		return true;
	if (!webhook_publish(docs, &missing, &notice, err))
		return false;
	r->role->webhooks_queued(r->role->ctx, r->c->owner);
	return accounts_edit(docs, r->c->owner, set_queued, &today, r->mem, NULL, err);
}

static bool set_announced(void *announced, struct account *account, struct arena *mem UNUSED,
			  struct err *err UNUSED)
{
	account->debt_announced = ((const struct account *)announced)->debt_changes;
	account->removal_announced = ((const struct account *)announced)->debt.removal_day;
	account->notice_queued_on = ((const struct account *)announced)->notice_queued_on;
	return true;
}

static bool announce(struct review *r, struct err *err)
{
	const struct account *a = &r->account;
	const char *stage = debt_stage_name(a->debt.stage),
		   *date = day_text(a->debt.removal_day, r->mem);
	/* A restore sets the count back. */
	const char *change =
		arena_printf(r->mem, "%" PRId64 " %" PRId64, a->debt_changes, r->facts.today);
	const bool new_stage = a->debt_changes != a->debt_announced,
		   new_date = a->debt.removal_day != a->removal_announced;

	if (!new_stage && !new_date)
		return true;
	if (!count_pins(r, err) ||
	    (new_stage && !publish(r, arena_printf(r->mem, "debt.%s", stage), change, err)) ||
	    (new_date && !publish(r, FINAL_NOTICE, date, err)))
		return false;
	if (new_date)
		r->account.notice_queued_on = r->facts.today;
	if (new_stage)
		log_info("debt collection for this owner has reached the stage '%s'; it has %s",
			 stage, counted(r->pins, "pin").text);
	if (new_date)
		log_warn("final notice: this owner's %s will be removed on or after %s unless it "
			 "pays",
			 counted(r->pins, "pin").text, date);
	return accounts_edit(&r->role->docs, r->c->owner, set_announced, &r->account, r->mem, NULL,
			     err);
}

/* Reviews again after each write, in case a payment was recorded meanwhile. */
static bool review(struct review *r, bool confirmed, struct err *err)
{
	const struct billing_role *role = r->role;

	r->changed = true;
	for (int i = 0; r->changed && i < REVIEWS_MAX; i++) {
		if (!invoices_read(&role->docs, r->c->owner, r->mem, &r->ledger, err))
			return false;
		r->facts =
			ledger_debt(&r->ledger, usage_today(&role->docs), role->providers.minimums);
		r->facts.confirmed = confirmed;
		if (confirmed && !r->facts.paying &&
		    !transfers_could_cover(&role->docs, &r->ledger, r->facts.today,
					   &r->facts.paying, err))
			return false;
		if (r->facts.overdue_days > 0 &&
		    !(accounts_get(&role->docs, r->c->owner, r->mem, &r->account, err) &&
		      follow_final_notice(r, err)))
			return false;
		if (!accounts_edit(&role->docs, r->c->owner, apply_facts, r, r->mem, &r->account,
				   err) ||
		    !announce(r, err))
			return false;
	}
	r->c->stage = r->account.debt.stage;
	return true;
}

/* A payment on any open invoice counts.  One that was never sent can have none. */
static bool confirm_unpaid(const struct review *r, bool *confirmed, struct err *err)
{
	*confirmed = true;
	for (size_t i = 0; i < r->ledger.n && *confirmed; i++) {
		const struct invoice_ref ref = invoice_ref_of(&r->ledger.at[i]);
		struct following f = { { ref, .visiting = true }, .only_ask = true, .fresh = true };

		if (invoice_verb(&r->ledger.at[i], clock_wall_us(r->role->docs.clock)) != VERB_ASK)
			continue;
		if (!follow_invoice(r->role, &f, r->mem, err))
			return false;
		*confirmed = f.change.invoice && f.change.invoice->request.state != REQUEST_UNKNOWN;
		if (*confirmed && f.change.invoice->n_history != r->ledger.at[i].n_history &&
		    !open_invoices_add(&r->role->docs, ref, err))
			return false;
	}
	return true;
}

static bool unpin_page(const struct review *r, struct err *err)
{
	struct audit_job job = { r->role->audit, r->c->owner, "debt", "an invoice is overdue" };
	const struct pins_call call = { .owner = r->c->owner,
					.route = SLICE_LIT("debt"),
					.reason = SLICE_LIT(REASON_DEBT),
					.guard = { &job, .record = audit_job_removed } };
	struct pins_result *results = arena_new_array(r->mem, struct pins_result, UNPIN_PAGE);
	struct pin_target *targets = arena_new_array(r->mem, struct pin_target, UNPIN_PAGE);
	struct store *store = r->role->docs.store;
	struct pin_page page;
	uint64_t mark;

	if (!store_list(store, r->c->owner, &(struct pin_filter){ 0 }, (struct slice){ 0 },
			UNPIN_PAGE, r->mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		char text[CID_TEXT_MAX];
		struct cid cid;

		if (!cid_decode(page.rows[i].cid, &cid, err) ||
		    !removed_pins_add(&r->role->docs, &page.rows[i], err))
			return false;
		cid_text(&cid, (char)page.rows[i].cid_base, text);
		log_warn("unpinning the CID %s, because its owner has not paid an overdue invoice",
			 text);
		targets[i].id = page.rows[i].request_id;
	}
	r->c->more = page.n == UNPIN_PAGE;
	return page.n == 0 ||
	       (store_sync(store, store_mark(store), err) &&
		pins_remove(r->role->pins, &call, targets, page.n, r->mem, results, &mark, err) &&
		store_sync(store, mark, err));
}

/* Whether the providers' word would begin a later stage, or remove a pin. */
static bool needs_confirmation(struct review *r, bool *out, struct err *err)
{
	const struct debt_policy policy = policy_of(r);
	const struct debt now = r->account.debt;
	struct debt_review facts = r->facts;
	struct pin_page page = { 0 };

	facts.confirmed = true;
	facts.paying = false;
	if (now.stage == DEBT_UNPINNING &&
	    !store_list(r->role->docs.store, r->c->owner, &(struct pin_filter){ 0 }, page.next, 1,
			r->mem, &page, err))
		return false;
	*out = page.n > 0 ||
	       (now.stage >= DEBT_RESTRICTED && debt_step(&policy, now, facts).stage > now.stage);
	return true;
}

bool collection_review(const struct billing_role *role, struct collection *c, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct review r = { role, c, mem };
	bool needed, confirmed;
	enum hold hold;

	if (!recovery_hold(&role->docs, WORK_BILLING, &hold, err))
		return false;
	if (hold) /* since the provider was called */
		return true;
	if (!review(&r, false, err) || !needs_confirmation(&r, &needed, err))
		return false;
	if (!needed)
		return true;
	if (!confirm_unpaid(&r, &confirmed, err) ||
	    !recovery_hold(&role->docs, WORK_BILLING, &hold, err))
		return false;
	return hold || (review(&r, confirmed, err) &&
			(!debt_allows_removal(r.account.debt, r.facts) || unpin_page(&r, err)));
}
