#include "billing/invoice.h"

#include <assert.h>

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
	return inv->provider == PROVIDER_STRIPE && inv->n_history > 0 &&
			       inv->history[inv->n_history - 1].at_us > now_us - WATCH_US
		       ? VERB_WATCH
		       : VERB_NONE;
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
		return status == INVOICE_PAID && invoice_paid(inv, true) > 0
			       ? watch_if_recent(inv, now_us)
			       : VERB_NONE;
	if (status == INVOICE_WRITTEN_OFF)
		return inv->request.state == REQUEST_UNCOLLECTIBLE ? watch_if_recent(inv, now_us)
								   : VERB_WRITE_OFF;
	return status == INVOICE_PAID ? VERB_SETTLE : VERB_CANCEL;
}

static void observe_error(struct invoice *inv, const struct provider_report *report, int64_t now_us,
			  struct arena *mem)
{
	struct payment_request *r = &inv->request;

	if (report->request.permanent && !r->permanent)
		invoice_record(inv, "error", now_us, mem);
	if (report->verb != VERB_WATCH &&
	    (!invoice_closed_at_provider(inv) || inv->standing.status == INVOICE_ISSUED))
		r->state = REQUEST_UNKNOWN;
	r->error = report->request.error;
	r->permanent |= report->request.permanent;
	if (report->request.attempt > r->attempt)
		r->attempt = report->request.attempt;
}

/* A manual entry of this amount that names no other source is taken for the same money. */
static int64_t entered_by_hand(const struct invoice *inv, __int128 amount, const char *id)
{
	for (size_t i = 0; i < inv->n_payments; i++) {
		const struct payment *p = &inv->payments[i];

		if (p->source == PROVIDER_MANUAL && !p->undone && p->amount == amount &&
		    (!*p->reference || strstr(p->reference, id)))
			return (int64_t)i + 1;
	}
	return 0;
}

static void observe_money(struct invoice *inv, const struct provider_report *report, int64_t now_us,
			  struct arena *mem)
{
	struct payment payment = { inv->provider, report->received, now_us / US_PER_DAY, now_us,
				   report->request.id };
	bool undone = false;

	for (size_t i = 0; i < inv->n_payments; i++) {
		if (inv->payments[i].source != PROVIDER_MANUAL)
			payment.amount = amount_add(payment.amount, -inv->payments[i].amount);
		undone |= inv->payments[i].undone;
	}
	if (report->received > 0 && payment.amount > 0) {
		payment.duplicate_of = entered_by_hand(inv, payment.amount, payment.reference);
		invoice_add_payment(inv, payment, mem);
	} else if (report->settled_elsewhere && report->verb != VERB_SETTLE && !undone &&
		   inv->standing.balance > 0) {
		/* A restore has lost the operator's entry. */
		payment.source = PROVIDER_MANUAL;
		payment.amount = inv->standing.balance;
		invoice_add_payment(inv, payment, mem);
	}
	if (report->refunded > inv->refunded) {
		inv->refunded = report->refunded;
		invoice_record(inv, "refund", now_us, mem);
	}
}

void invoice_observe(struct invoice *inv, const struct provider_report *report, int64_t now_us,
		     struct arena *mem)
{
	const struct payment_request was = inv->request;
	const int64_t today = now_us / US_PER_DAY;
	struct payment_request *r = &inv->request;

	if (*report->request.error) {
		observe_error(inv, report, now_us, mem);
		return;
	}
	if (inv->provider != PROVIDER_EVM && *was.id && invoice_closed_at_provider(inv) &&
	    report->request.state != REQUEST_PAID)
		return; /* the answer to a slower process */
	r->asked = report->request.asked;
	observe_money(inv, report, now_us, mem);
	*r = report->request;
	r->permanent = false;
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
