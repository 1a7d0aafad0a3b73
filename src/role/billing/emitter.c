#include "role/billing/emitter.h"

#include <inttypes.h>

#include "base/log.h"
#include "http_client/retry.h"
#include "role/billing/collection.h"
#include "role/billing/evm_scan.h"
#include "role/billing/follow.h"
#include "role/billing/matching.h"
#include "role/billing/stripe_customer.h"
#include "service/billing/accounts.h"
#include "service/billing/issuing.h"
#include "service/recovery.h"
#include "service/webhooks/queue.h"

#define CALLS_PER_HOLD   10 /* an entry is held for this many provider timeouts */
#define RETRY_MIN_US     US_PER_S
#define CHECKS_PER_WATCH 96 /* a day, by default */

static int64_t watch_us(const struct billing_settings *s)
{
	return s->check_us < US_PER_DAY / CHECKS_PER_WATCH ? CHECKS_PER_WATCH * s->check_us
							   : US_PER_DAY;
}

static bool set_announced(const void *count, struct invoice *invoice, int64_t now_us UNUSED,
			  struct arena *mem UNUSED, struct err *err UNUSED)
{
	invoice->announced = (int64_t)*(const size_t *)count;
	return true;
}

/* A state that recurs needs a message id of its own.  So does an invoice that has its id from one that a restore
 * has lost. */
static const char *cause_of(const struct invoice *inv, size_t event, struct arena *mem)
{
	const char *document =
		inv->serial ? arena_printf(mem, "%s #%" PRId64, inv->id, inv->serial) : inv->id;

	for (size_t i = 0; i < event; i++)
		if (strcmp(inv->history[i].state, inv->history[event].state) == 0)
			return arena_printf(mem, "%s %zu", document, event);
	return document;
}

/* Queues a webhook message for each state that has none yet. */
static bool announce(const struct billing_role *role, const struct ledger *ledger,
		     const struct invoice *inv, struct arena *mem, struct err *err)
{
	const struct documents *docs = &role->docs;
	CLEANUP(json_decref) json_t *view = NULL;
	const struct slice owner = slice_str(inv->owner);
	struct endpoints endpoints;

	if (inv->announced >= (int64_t)inv->n_history)
		return true;
	view = invoice_view(inv, clock_wall_us(docs->clock) / US_PER_DAY, false);
	if (inv->n_history > 1) /* its issuer has published the first state */
		role->invoice_changed(role->ctx, inv);
	if (!issuing_note_cancelled(docs, ledger, inv, err) ||
	    !endpoints_for(docs, owner, mem, &endpoints, err))
		return false;
	for (size_t i = (size_t)inv->announced; i < inv->n_history; i++) {
		const struct webhook_event event = { .owner = owner,
						     .type = arena_printf(mem, "invoice.%s",
									  inv->history[i].state),
						     .cause = cause_of(inv, i, mem),
						     .data = view };

		if (!webhook_publish(docs, &endpoints, &event, err))
			return false;
	}
	role->webhooks_queued(role->ctx, owner);
	/* The provider of its invoice has to hear of a new or voided credit note. */
	if (inv->kind == KIND_CREDIT_NOTE && *inv->credits) {
		const struct invoice_ref credited = { .owner = owner,
						      .number = slice_str(inv->credits) };

		if (!open_invoices_add(docs, credited, err))
			return false;
		role->invoice_changed(role->ctx, NULL);
	}
	return invoices_change(docs,
			       &(struct invoice_change){ invoice_ref_of(inv), set_announced,
							 &inv->n_history, true },
			       mem, err);
}

/* The time until the next visit, or -1 if none is needed. */
static int64_t next_visit_us(const struct billing_role *role, const struct following *f)
{
	const struct invoice *inv = f->change.invoice;
	const enum provider_verb next = invoice_verb(inv, clock_wall_us(role->docs.clock));
	const bool owed = inv->kind == KIND_INVOICE && inv->standing.status == INVOICE_ISSUED;

	if (f->call.more || (next != f->call.report.verb && next != VERB_NONE && next != VERB_ASK &&
			     next != VERB_WATCH))
		return 0;
	if (next == VERB_WATCH)
		return watch_us(role->providers.settings);
	return next != VERB_NONE || owed ? role->providers.settings->check_us : -1;
}

static struct open_invoice_summary summary_of(const struct invoice *inv, int64_t today,
					      const struct collection *collection)
{
	const bool owed = inv->kind == KIND_INVOICE && inv->standing.status == INVOICE_ISSUED;

	return (struct open_invoice_summary){ .owed = owed,
					      .overdue = invoice_overdue_days(inv, today) > 0,
					      .failing = inv->request.permanent,
					      .notice_waits = collection->notice_is_late,
					      .stage = collection->stage };
}

static bool is_customer(const struct open_invoice *entry)
{
	return slice_eq_str(entry->ref.number, OPEN_CUSTOMER);
}

static bool update_customer(struct provider_call call, struct open_invoice *entry, struct err *err)
{
	struct account account;

	call.account = &account;
	entry->wait_us = -1;
	return accounts_get(call.docs, entry->ref.owner, call.mem, &account, err) &&
	       stripe_update_customer(&call, entry->ref.owner, err);
}

static bool advance(const struct billing_role *role, struct following *f,
		    struct open_invoice *entry, struct arena *mem, struct err *err)
{
	const struct documents *docs = &role->docs;
	struct collection collection = { entry->ref.owner };
	enum hold hold;

	if (!recovery_hold(docs, WORK_BILLING, &hold, err))
		return false;
	if (hold) /* since the step began */
		return true;
	if (is_customer(entry))
		return update_customer(f->call, entry, err);
	if (!follow_invoice(role, f, mem, err))
		return false;
	if (!f->change.invoice) { /* its issuer has not written it yet, or has crashed */
		if (entry->woken_at < clock_wall_us(docs->clock) - US_PER_DAY)
			entry->wait_us = -1;
		return true;
	}
	if (!announce(role, &f->change.ledger, f->change.invoice, mem, err) ||
	    !collection_review(role, &collection, err))
		return false;
	entry->wait_us = collection.more ? 0 : next_visit_us(role, f);
	entry->summary =
		summary_of(f->change.invoice, clock_wall_us(docs->clock) / US_PER_DAY, &collection);
	return true;
}

/* The jitter is derived from the invoice, so that a simulation stays repeatable. */
static int64_t retry_wait_us(const struct following *f, uint64_t failures, int64_t max_us)
{
	const uint64_t random =
		(uint64_t)slice_hash(f->change.ref.owner) * slice_hash(f->change.ref.number);
	const int64_t wait_us = http_retry_wait_us((struct backoff){ RETRY_MIN_US, max_us, 2 },
						   failures, f->call.retry_after_us, random);

	return wait_us < max_us ? wait_us : max_us;
}

/* The count of failures is stored, because the next visit may be another server's. */
static void report_visit(const struct billing_role *role, const struct open_invoice *entry,
			 const char *reason, struct arena *mem)
{
	struct job_run run = {
		.job = JOB_INVOICE,
		.subject = slice_str(arena_printf(mem, "%.*s %.*s", SLICE_FMT(entry->ref.owner),
						  SLICE_FMT(entry->ref.number))),
		.at_once = true,
		.keep_us = entry->wait_us + 5 * US_PER_MIN,
	};

	if (is_customer(entry)) {
		run.job = "update of the Stripe customer of";
		run.subject = entry->ref.owner;
	}
	if (entry->failures == 0)
		jobs_clear(store_jobs(role->docs.store), run);
	else if (entry->failures >= JOB_FAILURES_MIN)
		jobs_fail(store_jobs(role->docs.store), run, reason);
}

/* A closed invoice that cannot be read, such as one from Stripe's test mode, waits for its next turn. */
static bool needs_retry(const struct provider_report *report)
{
	return *report->request.error && (report->verb != VERB_WATCH || report->was_read);
}

static bool visit(void *ctx, struct open_invoice *entry)
{
	const struct billing_role *role = ctx;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct following f = { { entry->ref, .visiting = true },
			       .call = follow_blank_call(role, mem) };
	const int64_t check_us = role->providers.settings->check_us;
	struct err err;
	bool ok;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(entry->ref.owner));
	LOG_FIELD("invoice", "%.*s", SLICE_FMT(entry->ref.number));

	entry->wait_us = check_us;
	ok = advance(role, &f, entry, mem, &err);
	if (!ok)
		log_err(LOG_ERROR, &err,
			is_customer(entry) ? "cannot update a Stripe customer; retrying"
					   : "cannot process an invoice; retrying");
	if (ok && !needs_retry(&f.call.report))
		entry->failures = 0;
	else
		entry->wait_us = retry_wait_us(&f, (uint64_t)entry->failures++, check_us);
	report_visit(role, entry, ok ? f.call.report.request.error : err.text, mem);
	return !atomic_load(role->stopping);
}

static bool scan_chains(struct provider_call *c, struct emitter_state *state, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const struct job_run run = { .job = "connection to the EVM node", .at_once = true };
	struct err why;

	if (!s->evm.url || !*s->evm.url)
		return true;
	if (clock_mono_us(c->docs->clock) < state->watch_at)
		return evm_scan_all(c, s->check_us, err);
	if (evm_watch_configured(c, &why)) {
		state->watch_at = INT64_MAX;
		jobs_clear(store_jobs(c->docs->store), run);
	} else {
		jobs_fail(store_jobs(c->docs->store), run, provider_error_text(&why, c->mem));
		if (state->watch_at == 0)
			log_warn("cannot start to watch the chain; retrying: %s",
				 provider_error_text(&why, c->mem));
		state->watch_at = clock_mono_us(c->docs->clock) + s->check_us;
	}
	return evm_scan_all(c, s->check_us, err);
}

bool emitter_step(const struct billing_role *role, struct emitter_state *state, int64_t *wait_us,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct billing_settings *s = role->providers.settings;
	struct open_invoice_walk walk = { CALLS_PER_HOLD * s->timeout_us,
					  s->check_us,
					  watch_us(s),
					  visit,
					  (void *)role,
					  s->poll_us };
	struct provider_call scan = follow_blank_call(role, mem);
	enum hold hold;

	if (!recovery_hold(&role->docs, WORK_BILLING, &hold, err) ||
	    (hold && !matching_step(role, &scan.more, err)))
		return false;
	if (!hold &&
	    (!scan_chains(&scan, state, err) || !open_invoices_walk(&role->docs, &walk, err)))
		return false;
	*wait_us = scan.more ? 0 : walk.wait_us;
	return true;
}
