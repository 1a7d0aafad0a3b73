#include "role/billing/stripe_money.h"

#include <inttypes.h>
#include <stdlib.h>

#include "billing/credit_note.h"

#define TAG         "pinfold_id" /* in the metadata */
#define SERIAL      "pinfold_serial"
#define CORRECTION  "pinfold_correction"
#define TAG_OF_REST "rest" /* of the credit note that ends a collection */

static int64_t day_of(const struct provider_call *c, const json_t *object, const char *name)
{
	const int64_t day = doc_int(object, name) / 86400,
		      today = clock_wall_us(c->docs->clock) / US_PER_DAY;

	return day > 0 && day < today ? day : today;
}

static int64_t paid_on(const struct provider_call *c, const json_t *object)
{
	return day_of(c, json_object_get(object, "status_transitions"), "paid_at");
}

static __int128 least(__int128 a, __int128 b)
{
	return a < b ? a : b;
}

/* ---- payments ---- */

struct payments {
	struct stripe_attempts attempts;
	__int128 collected; /* by Stripe itself */
	__int128 ours;      /* the manual payments that we have sent */
	__int128 refunded;
	int64_t last_day; /* of any other than ours */
	struct provider_entry *entries;
	size_t n_entries, room;
};

static bool add_refunds(struct provider_call *c, const char *source, struct payments *p,
			struct err *err)
{
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!stripe_read_page(c, arena_printf(c->mem, "refunds?limit=100%s", source),
				      &cursor, &list, NULL, err))
			return false;
		for (size_t i = 0; i < json_array_size(list); i++) {
			const json_t *refund = json_array_get(list, i);

			if (doc_is(refund, "status", "succeeded"))
				p->refunded = amount_add(
					p->refunded, stripe_amount(c->invoice, refund, "amount"));
		}
	} while (*cursor);
	return true;
}

static bool add_payment(struct provider_call *c, const json_t *item, struct payments *p,
			struct err *err)
{
	const json_t *payment = json_object_get(item, "payment");
	const json_t *intent = json_object_get(payment, "payment_intent");
	const char *tag = stripe_metadata(json_object_get(payment, "payment_record"), TAG);
	const char *source = json_is_object(intent)
				     ? stripe_param(c, "payment_intent", doc_string(intent, "id"))
				     : stripe_param(c, "charge", doc_string(payment, "charge"));
	const __int128 amount = stripe_amount(c->invoice, item, "amount_paid");

	p->attempts.pending |= doc_is(intent, "status", "processing") ||
			       doc_is(intent, "status", "requires_capture");
	p->attempts.pending |=
		doc_is(intent, "status", "succeeded") && doc_is(item, "status", "open");
	p->attempts.failed |= json_is_object(json_object_get(intent, "last_payment_error"));
	if (*tag) { /* one that was detached in the dashboard has no amount, and is not sent again */
		const __int128 attached = doc_is(item, "status", "paid") ? amount : 0;

		p->entries =
			arena_grow(c->mem, p->entries, p->n_entries, &p->room, sizeof(*p->entries));
		p->entries[p->n_entries++] =
			(struct provider_entry){ .tag = arena_printf(c->mem, "%s", tag),
						 .amount = attached,
						 .date = paid_on(c, item) };
		p->ours = amount_add(p->ours, attached);
		return true;
	}
	if (!doc_is(item, "status", "paid"))
		return true;
	if (paid_on(c, item) > p->last_day)
		p->last_day = paid_on(c, item);
	if (!*source)
		return true;
	p->collected = amount_add(p->collected, amount);
	return c->report.verb != VERB_WATCH || add_refunds(c, source, p, err);
}

/* The invoice itself shows neither a debit that is processing nor a refund. */
static bool read_payments(struct provider_call *c, const json_t *theirs, struct payments *out,
			  struct err *err)
{
	const char *path = arena_printf(c->mem,
					"invoice_payments?invoice=%s&limit=100"
					"&expand[]=data.payment.payment_intent"
					"&expand[]=data.payment.payment_record",
					stripe_id(c, theirs));
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!stripe_read_page(c, path, &cursor, &list, NULL, err))
			return false;
		for (size_t i = 0; i < json_array_size(list); i++)
			if (!add_payment(c, json_array_get(list, i), out, err))
				return false;
	} while (*cursor);
	return true;
}

static bool may_have_payments(const struct provider_call *c, const json_t *theirs)
{
	if (doc_is(theirs, "status", "paid") || doc_int(theirs, "amount_paid") > 0)
		return true;
	return doc_int(theirs, "attempt_count") > 0 || c->fresh ||
	       c->invoice->request.state == REQUEST_PENDING;
}

/* ---- credit notes ---- */

struct notes {
	struct provider_note *at;
	size_t n, room;
};

/* The part that was refunded gets its credit note when the refund has succeeded. */
static struct provider_note note_of(const struct provider_call *c, const json_t *item)
{
	const struct invoice *inv = c->invoice;
	const json_t *refunds = json_object_get(item, "refunds");
	__int128 refunded = 0;
	struct provider_note note = {
		.id = arena_printf(c->mem, "%s", doc_string(item, "id")),
		.tag = arena_printf(c->mem, "%s", stripe_metadata(item, TAG)),
		.date = day_of(c, item, "created"),
		.serial = strtoll(stripe_metadata(item, SERIAL), NULL, 10),
		.is_void = doc_is(item, "status", "void"),
		.is_correction = *stripe_metadata(item, CORRECTION),
	};

	for (size_t i = 0; i < json_array_size(refunds); i++)
		refunded = amount_add(refunded, stripe_amount(inv, json_array_get(refunds, i),
							      "amount_refunded"));
	note.amount = stripe_amount(inv, item, "total") - refunded;
	note.to_balance = stripe_amount(inv, item, "post_payment_amount") - refunded -
			  stripe_amount(inv, item, "out_of_band_amount");
	if (!*note.tag) /* in our own notes, that part is credit in our books */
		note.paid_outside = stripe_amount(inv, item, "out_of_band_amount");
	return note;
}

static bool is_note_of(const struct invoice *note, const struct invoice *inv)
{
	return note->kind == KIND_CREDIT_NOTE && strcmp(note->credits, inv->number) == 0;
}

static bool may_have_notes(const struct provider_call *c, const json_t *theirs)
{
	for (size_t i = 0; i < c->ledger->n; i++)
		if (is_note_of(&c->ledger->at[i], c->invoice))
			return true;
	return doc_int(theirs, "pre_payment_credit_notes_amount") > 0 ||
	       doc_int(theirs, "post_payment_credit_notes_amount") > 0;
}

static bool read_notes(struct provider_call *c, const json_t *theirs, struct notes *out,
		       struct err *err)
{
	const char *path =
		arena_printf(c->mem, "credit_notes?invoice=%s&limit=100", stripe_id(c, theirs));
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	if (!may_have_notes(c, theirs))
		return true;
	do {
		if (!stripe_read_page(c, path, &cursor, &list, NULL, err))
			return false;
		for (size_t i = 0; i < json_array_size(list); i++) {
			out->at = arena_grow(c->mem, out->at, out->n, &out->room, sizeof(*out->at));
			out->at[out->n] = note_of(c, json_array_get(list, i));
			out->n += strcmp(out->at[out->n].tag, TAG_OF_REST) != 0;
		}
	} while (*cursor);
	return true;
}

/* ---- reading ---- */

/* A negative balance is the customer's credit. */
static __int128 credit_in(const struct invoice *inv, const json_t *theirs, const char *name)
{
	const __int128 balance = stripe_amount(inv, theirs, name);

	return balance < 0 ? -balance : 0;
}

bool stripe_read_money(struct provider_call *c, const json_t *theirs, struct stripe_attempts *out,
		       struct err *err)
{
	const struct invoice *inv = c->invoice;
	const bool is_paid = doc_is(theirs, "status", "paid"),
		   is_void = doc_is(theirs, "status", "void");
	/* What was due and is not in `amount_paid` was marked as paid outside Stripe. */
	const __int128 due = stripe_amount(inv, theirs, "amount_due");
	const __int128 paid = stripe_amount(inv, theirs, "amount_paid");
	struct provider_report *r = &c->report;
	struct payments payments = { 0 };
	struct notes notes = { 0 };

	if (may_have_payments(c, theirs) && !read_payments(c, theirs, &payments, err))
		return false;
	*out = payments.attempts;
	r->settled_elsewhere = is_paid && *stripe_metadata(theirs, STRIPE_SETTLED);
	r->received = (is_paid && due > paid ? due : paid) - payments.ours;
	if (r->settled_elsewhere || r->request.state == REQUEST_DEFERRED)
		r->received = payments.collected;
	r->received_on = payments.last_day ? payments.last_day : paid_on(c, theirs);
	r->refunded = payments.refunded;
	if (!read_notes(c, theirs, &notes, err))
		return false;
	r->is_final = is_paid && !r->settled_elsewhere;
	r->has_balance = true;
	if (!is_void)
		r->from_balance = credit_in(inv, theirs, "starting_balance") -
				  credit_in(inv, theirs, "ending_balance") -
				  stripe_amount(inv, theirs, "amount_overpaid");
	r->notes = notes.at;
	r->n_notes = notes.n;
	r->entries = payments.entries;
	r->n_entries = payments.n_entries;
	return true;
}

/* ---- sending ---- */

static bool is_payable(const json_t *theirs)
{
	return doc_is(theirs, "status", "open") || doc_is(theirs, "status", "uncollectible");
}

/* Posts a form that changes the invoice, and reads that again. */
static bool post(struct provider_call *c, const char *path, const char *form, json_t **theirs,
		 struct err *err)
{
	CLEANUP(json_decref) json_t *reply = NULL;

	return stripe_request(c, path, form, &reply, err) &&
	       stripe_request(c, stripe_path(c, *theirs, ""), NULL, theirs, err) &&
	       stripe_check_id(*theirs, NULL, err);
}

/* Stripe refuses a bare amount for a line whose tax we have set.  `like` gives the share of tax. */
static const char *note_amounts(const struct provider_call *c, const json_t *theirs,
				__int128 amount, const struct invoice *like)
{
	const json_t *lines = json_object_get(json_object_get(theirs, "lines"), "data");
	const __int128 tax = credit_note_tax(like, amount);
	const char *net = stripe_amount_param(c, amount - tax);

	for (size_t i = 0; i < json_array_size(lines) && c->invoice->tax != 0; i++) {
		const json_t *line = json_array_get(lines, i);
		const json_t *taxed = json_array_get(json_object_get(line, "taxes"), 0);
		const char *rate =
			doc_string(json_object_get(taxed, "tax_rate_details"), "tax_rate");

		if (*rate)
			return arena_printf(
				c->mem,
				"lines[0][type]=invoice_line_item&lines[0][invoice_line_item]=%s"
				"&lines[0][amount]=%s&lines[0][tax_amounts][0][amount]=%s"
				"&lines[0][tax_amounts][0][taxable_amount]=%s"
				"&lines[0][tax_amounts][0][tax_rate]=%s",
				stripe_id(c, line), net, stripe_amount_param(c, tax), net,
				stripe_escaped(c, rate));
	}
	return arena_printf(c->mem, "amount=%s", stripe_amount_param(c, amount));
}

/* What exceeds the rest of the invoice is credit in our books, so Stripe must not credit it again. */
static bool send_note(struct provider_call *c, __int128 amount, const struct invoice *like,
		      const char *details, json_t **theirs, struct err *err)
{
	const struct invoice *inv = c->invoice;
	const __int128 room = stripe_amount(inv, *theirs, "total") -
			      stripe_amount(inv, *theirs, "pre_payment_credit_notes_amount") -
			      stripe_amount(inv, *theirs, "post_payment_credit_notes_amount");
	const __int128 sent = least(amount, room);
	const __int128 excess = sent - least(sent, stripe_amount(inv, *theirs, "amount_remaining"));

	if (sent <= 0)
		return true;
	return post(c, "credit_notes",
		    arena_printf(c->mem, "invoice=%s&%s%s%s", stripe_id(c, *theirs),
				 note_amounts(c, *theirs, sent, like),
				 stripe_param(c, "out_of_band_amount",
					      excess ? stripe_amount_param(c, excess) : ""),
				 details),
		    theirs, err);
}

static bool follow_note(struct provider_call *c, const struct invoice *note, struct notes known,
			json_t **theirs, struct err *err)
{
	const bool is_void = note->standing.status == INVOICE_VOID;
	const struct provider_note *sent = NULL;
	const char *serial = note->serial ? arena_printf(c->mem, "%" PRId64, note->serial) : "";

	for (size_t i = 0; i < known.n; i++)
		if (credit_note_find(c->ledger, &known.at[i]) == note)
			sent = &known.at[i];
	if (sent && is_void &&
	    !sent->is_void) /* Stripe allows that only while the invoice is open */
		return !doc_is(*theirs, "status", "open") ||
		       post(c,
			    arena_printf(c->mem, "credit_notes/%s/void",
					 stripe_escaped(c, sent->id)),
			    "", theirs, err);
	if (sent && !is_void && sent->serial != note->serial) /* a restore takes it from there */
		return !*serial ||
		       post(c, arena_printf(c->mem, "credit_notes/%s", stripe_escaped(c, sent->id)),
			    arena_printf(c->mem, "metadata[" SERIAL "]=%s", serial), theirs, err);
	if (sent || is_void || !note->for_provider)
		return true;
	return send_note(c, -note->total, note,
			 arena_printf(c->mem, "%s%s%s%s",
				      stripe_param(c, "metadata[" TAG "]", note->id),
				      stripe_param(c, "metadata[" SERIAL "]", serial),
				      stripe_param(c, "metadata[" CORRECTION "]",
						   note->is_discount ? "" : "true"),
				      stripe_param(c, "memo",
						   arena_printf(c->mem, "Credit note %s",
								invoice_label(note, c->mem)))),
			 theirs, err);
}

static bool send_payment(struct provider_call *c, const struct payment *payment, __int128 *unsent,
			 json_t **theirs, struct err *err)
{
	const __int128 amount = least(least(payment->amount, *unsent),
				      stripe_amount(c->invoice, *theirs, "amount_remaining"));
	const int64_t now = clock_wall_us(c->docs->clock) / US_PER_DAY;
	const int64_t at = (payment->date < now ? payment->date : now) * 86400;
	CLEANUP(json_decref) json_t *record = NULL;
	const char *form = arena_printf(
		c->mem,
		"amount_requested[currency]=%s&amount_requested[value]=%s&initiated_at=%" PRId64
		"&outcome=guaranteed&guaranteed[guaranteed_at]=%" PRId64
		"&payment_method_details[type]=custom"
		"&payment_method_details[custom][display_name]=Recorded+in+Pinfold%s",
		stripe_currency(c), stripe_amount_param(c, amount), at, at,
		stripe_param(c, "metadata[" TAG "]", payment->tag));

	if (amount <= 0)
		return true;
	*unsent -= amount;
	return stripe_request(c, "payment_records/report_payment", form, &record, err) &&
	       stripe_check_id(record, NULL, err) &&
	       post(c, stripe_path(c, *theirs, "/attach_payment"),
		    arena_printf(c->mem, "payment_record=%s", stripe_id(c, record)), theirs, err);
}

/* Stripe keeps a payment that was undone here, so its amount is taken off the later ones. */
static bool send_payments(struct provider_call *c, json_t **theirs, struct err *err)
{
	const struct invoice *inv = c->invoice;
	struct payments known = { 0 };
	__int128 unsent = 0;

	for (size_t i = 0; i < inv->n_payments; i++)
		if (payment_is_for_provider(inv, &inv->payments[i]))
			unsent = amount_add(unsent, inv->payments[i].amount);
	if (unsent == 0 || !is_payable(*theirs))
		return true;
	if (!read_payments(c, *theirs, &known, err))
		return false;
	if (known.attempts.pending) /* Stripe takes no other payment beside such a debit */
		return true;
	unsent -= known.ours;
	for (size_t i = 0; i < inv->n_payments && is_payable(*theirs); i++) {
		const struct payment *p = &inv->payments[i];

		if (!payment_is_for_provider(inv, p) ||
		    provider_entry_find(known.entries, known.n_entries, p->tag))
			continue;
		if (!send_payment(c, p, &unsent, theirs, err))
			return false;
	}
	return true;
}

bool stripe_send_money(struct provider_call *c, json_t **theirs, struct err *err)
{
	struct notes known = { 0 };
	bool ok = true;

	if (c->read_only)
		return true;
	if (!is_payable(*theirs) && !doc_is(*theirs, "status", "paid"))
		return true;
	if (!read_notes(c, *theirs, &known, err))
		return false;
	for (const struct invoice *note = c->ledger->at; note < c->ledger->at + c->ledger->n;
	     note++) {
		if (!is_note_of(note, c->invoice) || follow_note(c, note, known, theirs, err))
			continue;
		if (err->code != ERR_INVALID)
			return false;
		ok = false; /* a refusal has changed nothing, and must not hold up the other amounts */
	}
	return (c->report.verb != VERB_ASK || send_payments(c, theirs, err)) && ok;
}

bool stripe_cancel_rest(struct provider_call *c, json_t **theirs, struct err *err)
{
	return send_note(c, stripe_amount(c->invoice, *theirs, "amount_remaining"), c->invoice,
			 "&metadata[" TAG "]=" TAG_OF_REST "&memo=The+invoice+was+cancelled",
			 theirs, err);
}
