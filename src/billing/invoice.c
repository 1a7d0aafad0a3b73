#include "billing/invoice.h"

#include <assert.h>
#include <inttypes.h>

#include "base/clock.h"

#define WATCH_US (120 * US_PER_DAY) /* after the last event of a closed invoice */

struct invoice invoice_blank(void)
{
	return (struct invoice){
		.id = "",
		.owner = "",
		.number = "",
		.period = "",
		.currency = "",
		.credits = "",
		.replaces = "",
		.provider_note = "",
		.decimals = 2,
		.seller = { "", "", "" },
		.buyer = { "", "", "" },
		.tax_rate = "",
		.tax_note = "",
		.instructions = "",
		.byte_seconds = "",
		.request = { .id = "",
			     .url = "",
			     .error = "",
			     .from = "",
			     .to = "",
			     .token = "",
			     .units = "",
			     .transaction = "" },
	};
}

const char *invoice_label(const struct invoice *inv, struct arena *mem)
{
	return inv->serial ? arena_printf(mem, "%" PRId64, inv->serial) : inv->number;
}

/* A copy with room for one more. */
static void *extended(const void *items, size_t n, size_t size, struct arena *mem)
{
	void *copy = arena_array(mem, size, n + 1);

	return n > 0 ? memcpy(copy, items, n * size) : copy;
}

void invoice_add_line(struct invoice *inv, struct invoice_line line, struct arena *mem)
{
	inv->lines = extended(inv->lines, inv->n_lines, sizeof(line), mem);
	inv->lines[inv->n_lines++] = line;
	inv->net = amount_add(inv->net, line.amount);
}

void invoice_record(struct invoice *inv, const char *state, int64_t now_us, struct arena *mem)
{
	inv->history = extended(inv->history, inv->n_history, sizeof(*inv->history), mem);
	inv->history[inv->n_history++] = (struct invoice_event){ state, now_us };
}

static void record_once(struct invoice *inv, const char *state, int64_t now_us, struct arena *mem)
{
	for (size_t i = 0; i < inv->n_history; i++)
		if (strcmp(inv->history[i].state, state) == 0)
			return;
	invoice_record(inv, state, now_us, mem);
}

bool payment_counts(const struct invoice *inv, const struct payment *p)
{
	assert(p->duplicate_of >= 0 && p->duplicate_of <= (int64_t)inv->n_payments);
	return !p->undone && (p->duplicate_of == 0 || inv->payments[p->duplicate_of - 1].undone);
}

static bool has_tag(const struct payment *p)
{
	return p->tag && *p->tag;
}

bool payment_is_for_provider(const struct invoice *inv, const struct payment *p)
{
	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].duplicate_of == p - inv->payments + 1)
			return false; /* the provider has collected that money */
	return has_tag(p) && !p->undone && p->amount > 0;
}

struct invoice_refunds invoice_refunds(const struct invoice *inv, struct arena *mem)
{
	struct invoice_refunds r = { .at = arena_new_array(mem, struct payment,
							   inv->n_history + 1) };
	struct payment refund = { .source = inv->provider, .reference = inv->request.id };
	struct payment undated = refund; /* what earlier releases recorded without amounts */

	undated.amount = -inv->refunded;
	undated.date = inv->date;
	for (const struct invoice_event *e = inv->history; e && e < inv->history + inv->n_history;
	     e++) {
		if (strcmp(e->state, "refund") != 0)
			continue;
		refund.amount = -e->amount;
		refund.date = e->at_us / US_PER_DAY;
		undated.amount = amount_add(undated.amount, e->amount);
		if (e->amount)
			r.at[r.n++] = refund;
		else
			undated.date = refund.date;
	}
	if (undated.amount < 0)
		r.at[r.n++] = undated;
	return r;
}

bool invoice_has_request(const struct invoice *inv)
{
	if (*inv->request.id && inv->request.state != REQUEST_VOID)
		return true;
	return inv->standing.status == INVOICE_ISSUED;
}

__int128 invoice_paid(const struct invoice *inv, bool only_provider)
{
	__int128 sum = 0;

	for (size_t i = 0; i < inv->n_payments; i++)
		if (payment_counts(inv, &inv->payments[i]) &&
		    !(only_provider && inv->payments[i].source == PROVIDER_MANUAL))
			sum = amount_add(sum, inv->payments[i].amount);
	return sum;
}

__int128 invoice_asked(const struct invoice *inv)
{
	return inv->request.asked > 0 ? inv->request.asked : inv->total;
}

bool invoice_closed_at_provider(const struct invoice *inv)
{
	const enum request_state state = inv->request.state;

	return inv->provider == PROVIDER_MANUAL || state == REQUEST_PAID || state == REQUEST_VOID ||
	       state == REQUEST_DEFERRED;
}

void invoice_add_payment(struct invoice *inv, struct payment payment, struct arena *mem)
{
	inv->payments = extended(inv->payments, inv->n_payments, sizeof(payment), mem);
	inv->payments[inv->n_payments++] = payment;
	if (inv->status == INVOICE_VOID && !invoice_closed_at_provider(inv) &&
	    invoice_paid(inv, true) >= invoice_asked(inv))
		inv->status = INVOICE_ISSUED;
}

int64_t invoice_overdue_days(const struct invoice *inv, int64_t today)
{
	const bool sent = inv->provider == PROVIDER_MANUAL || *inv->request.id;

	return sent && inv->kind == KIND_INVOICE && inv->standing.status == INVOICE_ISSUED &&
			       inv->due > 0 && today > inv->due
		       ? today - inv->due
		       : 0;
}

enum invoice_status invoice_shown_status(const struct invoice *inv, int64_t today)
{
	if (inv->status == INVOICE_DRAFT)
		return INVOICE_DRAFT;
	return invoice_overdue_days(inv, today) > 0 ? INVOICE_PAST_DUE : inv->standing.status;
}

const char *invoice_status_name(enum invoice_status status)
{
	static const char *const names[INVOICE_STATUSES] = { "issued",   "paid",     "void",
							     "credited", "deferred", "written_off",
							     "refunded", "draft",    "past_due" };

	return names[status];
}

void invoice_step(struct invoice *inv, int64_t now_us, struct arena *mem)
{
	const enum invoice_status status = inv->standing.status;
	const bool paid_exactly =
		status == INVOICE_PAID && inv->status != status && inv->standing.spare == 0;

	assert(status < INVOICE_DRAFT && inv->status < INVOICE_DRAFT);
	if (inv->noted < (int64_t)inv->n_payments && !paid_exactly)
		invoice_record(inv, "payment", now_us, mem);
	inv->noted = (int64_t)inv->n_payments;
	if (status != inv->status)
		invoice_record(inv,
			       status == INVOICE_ISSUED ? "reopened" : invoice_status_name(status),
			       now_us, mem);
	inv->status = status;
	if (invoice_overdue_days(inv, now_us / US_PER_DAY) > 0)
		record_once(inv, "past_due", now_us, mem);
}

static enum provider_verb watch_if_recent(const struct invoice *inv, int64_t now_us)
{
	int64_t last_us = inv->n_history > 0 ? inv->history[inv->n_history - 1].at_us : 0;

	if (inv->standing.noted_at > last_us)
		last_us = inv->standing.noted_at;
	return inv->provider == PROVIDER_STRIPE && last_us > now_us - WATCH_US ? VERB_WATCH
									       : VERB_NONE;
}

/* Whether a closed invoice can still get a refund or a credit note at its provider. */
static bool can_change_at_provider(const struct invoice *inv)
{
	if (inv->request.state == REQUEST_VOID)
		return false;
	return inv->standing.noted_at > 0 || invoice_paid(inv, true) > 0;
}

enum provider_verb invoice_verb(const struct invoice *inv, int64_t now_us)
{
	const enum invoice_status status = inv->standing.status;
	const bool closed = invoice_closed_at_provider(inv);

	if (inv->provider == PROVIDER_MANUAL || inv->kind == KIND_CREDIT_NOTE)
		return VERB_NONE;
	if (status == INVOICE_ISSUED && !*inv->request.id)
		return VERB_SEND;
	if (status == INVOICE_ISSUED) /* an address on a chain never closes */
		return !closed || inv->provider == PROVIDER_EVM ? VERB_ASK : VERB_NONE;
	if (closed)
		return can_change_at_provider(inv) ? watch_if_recent(inv, now_us) : VERB_NONE;
	if (status == INVOICE_WRITTEN_OFF)
		return inv->request.state == REQUEST_UNCOLLECTIBLE ? watch_if_recent(inv, now_us)
								   : VERB_WRITE_OFF;
	return status == INVOICE_PAID ? VERB_SETTLE : VERB_CANCEL;
}

static void observe_error(struct invoice *inv, const struct provider_report *report, int64_t now_us,
			  struct arena *mem)
{
	const bool is_open =
		!invoice_closed_at_provider(inv) || inv->standing.status == INVOICE_ISSUED;
	struct payment_request *r = &inv->request;

	if (report->request.permanent && !r->permanent)
		invoice_record(inv, "error", now_us, mem);
	if (report->verb != VERB_WATCH && !report->was_read && is_open)
		r->state = REQUEST_UNKNOWN;
	r->error = report->request.error;
	r->permanent |= report->request.permanent;
	if (report->request.attempt > r->attempt)
		r->attempt = report->request.attempt;
}

const struct provider_entry *provider_entry_find(const struct provider_entry *entries, size_t n,
						 const char *tag)
{
	for (size_t i = 0; i < n && tag; i++)
		if (strcmp(entries[i].tag, tag) == 0)
			return &entries[i];
	return NULL;
}

/* The id of a manual entry of this amount that the provider does not have from us; 0 if there is none.
 * With `reference`, the entry must name no other source. */
static int64_t entered_by_hand(const struct invoice *inv, const struct provider_report *report,
			       __int128 amount, const char *reference)
{
	for (size_t i = 0; i < inv->n_payments; i++) {
		const struct payment *p = &inv->payments[i];

		if (p->source != PROVIDER_MANUAL || p->undone || p->amount != amount)
			continue;
		if (provider_entry_find(report->entries, report->n_entries, p->tag))
			continue;
		if (!reference || !*p->reference || strstr(p->reference, reference))
			return (int64_t)i + 1;
	}
	return 0;
}

/* Brings back the manual entries that a restore has lost, and returns their sum. */
static __int128 recover_entries(struct invoice *inv, const struct provider_report *report,
				int64_t now_us, struct arena *mem)
{
	__int128 sum = 0;

	for (size_t k = 0; k < report->n_entries; k++) {
		const struct provider_entry *e = &report->entries[k];
		const int64_t again = entered_by_hand(inv, report, e->amount, NULL);
		bool known = e->amount <= 0;

		for (size_t i = 0; i < inv->n_payments; i++)
			known |=
				has_tag(&inv->payments[i]) && !strcmp(inv->payments[i].tag, e->tag);
		if (known)
			continue;
		if (again) { /* the operator has entered it again since */
			inv->payments[again - 1].tag = e->tag;
			continue;
		}
		invoice_add_payment(inv,
				    (struct payment){ .source = PROVIDER_MANUAL,
						      .amount = e->amount,
						      .date = e->date,
						      .at_us = now_us,
						      .reference = "",
						      .tag = e->tag },
				    mem);
		sum = amount_add(sum, e->amount);
	}
	return sum;
}

/* A payment of what the provider reports beyond the sum in our books. */
static struct payment difference(const struct invoice *inv, const struct provider_report *report,
				 bool is_balance, int64_t now_us)
{
	struct payment p = { .source = inv->provider,
			     .amount = is_balance ? report->from_balance : report->received,
			     .date = now_us / US_PER_DAY,
			     .at_us = now_us,
			     .reference = report->request.id,
			     .is_balance = is_balance };

	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].source == inv->provider &&
		    inv->payments[i].is_balance == is_balance)
			p.amount = amount_add(p.amount, -inv->payments[i].amount);
	if (report->received_on && !is_balance && p.amount > 0)
		p.date = report->received_on;
	return p;
}

static bool has_undone(const struct invoice *inv)
{
	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].undone)
			return true;
	return false;
}

static void observe_money(struct invoice *inv, const struct provider_report *report, int64_t now_us,
			  struct arena *mem)
{
	const struct payment moved = difference(inv, report, true, now_us);
	struct payment payment = difference(inv, report, false, now_us);
	__int128 owed = inv->standing.balance - recover_entries(inv, report, now_us, mem);
	const bool settled_earlier = report->settled_elsewhere && report->verb != VERB_SETTLE;

	if (report->has_balance && moved.amount != 0) {
		invoice_add_payment(inv, moved, mem);
		owed -= moved.amount;
	}
	if (report->received > 0 && payment.amount > 0) {
		payment.duplicate_of =
			entered_by_hand(inv, report, payment.amount, payment.reference);
		invoice_add_payment(inv, payment, mem);
	} else if (report->is_final && payment.amount < 0) {
		invoice_add_payment(inv, payment,
				    mem); /* an earlier release booked a credit as money */
	} else if (settled_earlier && !has_undone(inv) && owed > 0) {
		/* A restore has lost the operator's entry. */
		payment.source = PROVIDER_MANUAL;
		payment.amount = owed;
		invoice_add_payment(inv, payment, mem);
	}
	/* A refund can fail after it has succeeded.  Its credit note then becomes the owner's credit. */
	if (report->refunded > inv->refunded ||
	    (report->verb == VERB_WATCH && report->refunded < inv->refunded)) {
		invoice_record(inv, "refund", now_us, mem);
		inv->history[inv->n_history - 1].amount = report->refunded - inv->refunded;
		inv->refunded = report->refunded;
	}
}

static void observe_answer(struct invoice *inv, const struct provider_report *report,
			   int64_t now_us, struct arena *mem)
{
	const struct payment_request was = inv->request;
	const int64_t today = now_us / US_PER_DAY;
	struct payment_request *r = &inv->request;

	if (inv->provider != PROVIDER_EVM && *was.id && invoice_closed_at_provider(inv) &&
	    report->request.state != REQUEST_PAID)
		return; /* the answer to a slower process */
	r->asked = report->request.asked;
	observe_money(inv, report, now_us, mem);
	*r = report->request;
	r->permanent = *r->error && was.permanent;
	r->transaction = was.transaction;
	if (r->state == REQUEST_VOID && *r->transaction && inv->status != INVOICE_VOID &&
	    invoice_paid(inv, true) >= invoice_asked(inv))
		r->state = REQUEST_PAID;
	if (!*was.id && *r->id && inv->date > 0 && inv->date < today) /* the term starts now */
		inv->due += today - inv->date;
	if (*r->id && r->state != REQUEST_VOID)
		record_once(inv, "sent", now_us, mem);
	if (r->state == REQUEST_FAILED)
		record_once(inv, "failed", now_us, mem);
	if (r->state == REQUEST_DEFERRED && inv->status == INVOICE_VOID) /* too late */
		inv->status = INVOICE_ISSUED;
	inv->written_off |= r->state == REQUEST_UNCOLLECTIBLE && was.state != r->state &&
			    report->verb != VERB_WRITE_OFF;
	if (r->state == REQUEST_VOID && report->verb <= VERB_WATCH &&
	    (inv->status == INVOICE_ISSUED || inv->status == INVOICE_WRITTEN_OFF)) {
		inv->status = INVOICE_VOID;
		invoice_record(inv, "void", now_us, mem);
	}
}

void invoice_observe(struct invoice *inv, const struct provider_report *report, int64_t now_us,
		     struct arena *mem)
{
	if (!*report->request.error || report->was_read)
		observe_answer(inv, report, now_us, mem);
	if (*report->request.error)
		observe_error(inv, report, now_us, mem);
}
