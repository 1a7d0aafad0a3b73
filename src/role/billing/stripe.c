/*
 * Stripe.  An invoice takes three calls: a draft, its lines, and finalising, which sends it.  Each has
 * an idempotency key.  Keys expire after a day, and Stripe also replays a stored error, so a refusal
 * renews the keys and every attempt first looks for what an earlier one left.
 */
#include "role/billing/stripe.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "base/log.h"
#include "billing/stripe_units.h"
#include "role/billing/stripe_customer.h"
#include "role/billing/stripe_money.h"
#include "service/billing/accounts.h"
#include "service/billing/serials.h"

static const char *money_text(const struct provider_call *c, __int128 amount)
{
	return amount_text(amount, c->invoice->decimals, c->mem);
}

/* ---- reading invoices ---- */

/* Lists instead of searching, because search results lag.  *out stays NULL if there is none. */
static bool find_invoice(struct provider_call *c, const char *customer, json_t **out, bool *missing,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!stripe_read_page(
			    c, arena_printf(c->mem, "invoices?customer=%s&limit=50", customer),
			    &cursor, &list, missing, err))
			return false;
		for (size_t i = 0; i < json_array_size(list) && !*out; i++)
			if (strcmp(stripe_metadata(json_array_get(list, i), "billing_event_id"),
				   c->invoice->id) == 0)
				*out = json_incref(json_array_get(list, i));
	} while (*cursor && !*out);
	return true;
}

/* An id alone proves nothing: release 430903fe made the same one again after a restore. */
static bool check_amount(struct provider_call *c, const json_t *theirs, struct err *err)
{
	const struct invoice *inv = c->invoice;
	const __int128 total = stripe_amount(inv, theirs, "total");
	const bool same =
		total == invoice_asked(inv) || total == inv->total ||
		(total > 0 &&
		 !strcmp(stripe_metadata(theirs, "pinfold_total"), money_text(c, inv->total)) &&
		 !strcmp(stripe_metadata(theirs, "pinfold_asked"), money_text(c, total)));

	if (!same || strcasecmp(doc_string(theirs, "currency"), inv->currency) != 0)
		return err_set(err, ERR_INVALID,
			       "Stripe's invoice %s has this invoice's id, but is for %s %s; void "
			       "this one and issue it again",
			       stripe_id(c, theirs), money_text(c, total),
			       stripe_escaped(c, doc_string(theirs, "currency")));
	c->report.request.asked = total;
	return true;
}

/* Below its minimum charge, Stripe marks an invoice as paid and adds the amount to the customer's
 * balance.  The next invoice then collects more than its total, and that surplus covers this one. */
static bool is_deferred(const json_t *theirs)
{
	const int64_t carried = doc_int(theirs, "ending_balance");

	return doc_int(theirs, "amount_paid") == 0 && carried > 0 &&
	       carried > doc_int(theirs, "starting_balance");
}

/* Stripe cannot reopen an uncollectible invoice, so after an undo that status only means payable. */
static bool counts_as_open(const struct provider_call *c, const json_t *theirs)
{
	const struct invoice *inv = c->invoice;

	if (!doc_is(theirs, "status", "uncollectible"))
		return doc_is(theirs, "status", "open");
	for (size_t i = 0; i < inv->n_history && !inv->written_off; i++)
		if (strcmp(inv->history[i].state, invoice_status_name(INVOICE_WRITTEN_OFF)) == 0)
			return true;
	return false;
}

static bool take_result(struct provider_call *c, const json_t *theirs, struct err *err)
{
	struct payment_request *r = &c->report.request;
	struct stripe_attempts attempts;

	if (!stripe_check_id(theirs, NULL, err))
		return false;
	r->id = arena_printf(c->mem, "%s", doc_string(theirs, "id"));
	r->url = arena_printf(c->mem, "%s", doc_string(theirs, "hosted_invoice_url"));
	if (stripe_amount(c->invoice, theirs, "total") > 0) /* see check_amount() */
		r->asked = stripe_amount(c->invoice, theirs, "total");
	if (doc_is(theirs, "status", "paid"))
		r->state = is_deferred(theirs) ? REQUEST_DEFERRED : REQUEST_PAID;
	else if (counts_as_open(c, theirs))
		r->state = REQUEST_OPEN;
	else if (doc_is(theirs, "status", "void"))
		r->state = REQUEST_VOID;
	else if (doc_is(theirs, "status", "uncollectible"))
		r->state = REQUEST_UNCOLLECTIBLE;
	else
		return err_set(err, ERR_UNAVAILABLE,
			       "Stripe's invoice has the unexpected status \"%s\"",
			       stripe_escaped(c, doc_string(theirs, "status")));
	if (!stripe_read_money(c, theirs, &attempts, err))
		return false;
	if (r->state == REQUEST_OPEN && (attempts.pending || attempts.failed))
		r->state = attempts.pending ? REQUEST_PENDING : REQUEST_FAILED;
	return true;
}

static bool read_invoice(struct provider_call *c, const char *id, json_t **out, bool *missing,
			 struct err *err)
{
	return stripe_exchange(c, arena_printf(c->mem, "invoices/%s", stripe_escaped(c, id)), NULL,
			       out, missing, err) &&
	       (!*out || stripe_check_id(*out, id, err));
}

/* ---- the verbs ---- */

/* What stripe_list() needs to recover the invoice, and what the customer needs to see. */
static const char *details_of(const struct provider_call *c)
{
	const struct invoice *inv = c->invoice;
	const char *serial = inv->serial ? arena_printf(c->mem, "%" PRId64, inv->serial) : "";
	const char *const pairs[][2] = {
		{ "metadata[pinfold_serial]", serial },
		{ "metadata[pinfold_date]", day_text(inv->date, c->mem) },
		{ "metadata[pinfold_currency]", inv->currency },
		{ "metadata[pinfold_net]", money_text(c, inv->net) },
		{ "metadata[pinfold_tax_rate]", inv->tax_rate },
		{ "metadata[pinfold_total]", money_text(c, inv->total) },
		{ "metadata[pinfold_asked]", money_text(c, invoice_asked(inv)) },
		{ "footer", inv->tax_note },
		{ "custom_fields[0][name]", "Serial number" },
		{ "custom_fields[0][value]", serial },
		{ "custom_fields[1][name]", *inv->buyer.tax_id ? "Customer tax ID" : "" },
		{ "custom_fields[1][value]", inv->buyer.tax_id },
	};
	const char *form = "";

	for (size_t i = 0; i < ARRAY_LEN(pairs) && inv->serial; i++)
		form = arena_printf(c->mem, "%s%s", form,
				    stripe_param(c, pairs[i][0], pairs[i][1]));
	return form;
}

static bool create_draft(struct provider_call *c, const char *customer, json_t **out,
			 struct err *err)
{
	const struct invoice *inv = c->invoice;
	const int days = (int)(inv->due - inv->date);
	/* Stripe takes no due date for an invoice that it charges. */
	const char *collection =
		arena_printf(c->mem,
			     c->account->auto_charge
				     ? "charge_automatically&metadata[pinfold_due_days]=%d"
				     : "send_invoice&days_until_due=%d",
			     days);

	return stripe_request(
		c, "invoices",
		arena_printf(c->mem,
			     "customer=%s&currency=%s&auto_advance=false"
			     "&collection_method=%s"
			     "&pending_invoice_items_behavior=exclude"
			     "&metadata[billing_event_id]=%s&metadata[pinfold_owner]=%s"
			     "&metadata[pinfold_number]=%s%s",
			     customer, stripe_currency(c), collection, stripe_escaped(c, inv->id),
			     stripe_escaped(c, inv->owner), stripe_escaped(c, inv->number),
			     details_of(c)),
		out, err);
}

/* Stripe gets the amount of tax and not only its rate, so that it cannot round differently. */
static bool add_lines(struct provider_call *c, const char *customer, json_t **draft,
		      struct err *err)
{
	const struct invoice *inv = c->invoice;
	const char *title = arena_printf(c->mem, "Pinned+storage%%2C+invoice+%s",
					 stripe_escaped(c, invoice_label(inv, c->mem))),
		   *form;
	const __int128 credit = inv->total - invoice_asked(inv);
	CLEANUP(json_decref) json_t *item = NULL;

	if (inv->tax == 0 && credit == 0)
		return stripe_request(
			c, "invoiceitems",
			arena_printf(c->mem,
				     "customer=%s&invoice=%s&currency=%s&amount=%s&description=%s",
				     customer, stripe_id(c, *draft), stripe_currency(c),
				     stripe_amount_param(c, inv->total), title),
			&item, err);
	form = arena_printf(c->mem, "lines[0][amount]=%s&lines[0][description]=%s",
			    stripe_amount_param(c, inv->net), title);
	if (inv->tax != 0)
		form = arena_printf(c->mem,
				    "%s&lines[0][tax_amounts][0][amount]=%s"
				    "&lines[0][tax_amounts][0][taxable_amount]=%s"
				    "&lines[0][tax_amounts][0][tax_rate_data][display_name]=Tax"
				    "&lines[0][tax_amounts][0][tax_rate_data][inclusive]=false"
				    "&lines[0][tax_amounts][0][tax_rate_data][percentage]=%s",
				    form, stripe_amount_param(c, inv->tax),
				    stripe_amount_param(c, inv->net),
				    stripe_escaped(c, inv->tax_rate));
	if (credit != 0)
		form = arena_printf(
			c->mem, "%s&lines[1][amount]=-%s&lines[1][description]=Paid+from+credit",
			form, stripe_amount_param(c, credit));
	return stripe_request(c, stripe_path(c, *draft, "/add_lines"), form, draft, err) &&
	       stripe_check_id(*draft, NULL, err) && check_amount(c, *draft, err);
}

static bool send_invoice(struct provider_call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *theirs = NULL;
	const char *customer;
	bool draft;

	/* The update has its own retries and its own item, and delays no invoice. */
	if (!stripe_update_customer(c, slice_str(c->invoice->owner), err))
		log_err(LOG_DEBUG, err, "the invoice is sent with the customer's earlier details");
	if (!stripe_need_customer(c, &customer, err) ||
	    !find_invoice(c, customer, &theirs, NULL, err) ||
	    (!theirs && !create_draft(c, customer, &theirs, err)) ||
	    !stripe_check_id(theirs, NULL, err))
		return false;
	draft = doc_is(theirs, "status", "draft");
	if (draft && doc_int(theirs, "subtotal") == 0 && doc_int(theirs, "total") == 0
		    ? !add_lines(c, customer, &theirs, err)
		    : !check_amount(c, theirs, err))
		return false;
	return (!draft || stripe_request(c, stripe_path(c, theirs, "/finalize"),
					 "auto_advance=true", &theirs, err)) &&
	       take_result(c, theirs, err);
}

/* The customer may have paid, whatever became of our write.  Always false, with the write's error. */
static bool read_after_failure(struct provider_call *c, const char *id)
{
	CLEANUP(json_decref) json_t *theirs = NULL;
	struct err ignored;

	if (c->retry_after_us == 0 && read_invoice(c, id, &theirs, NULL, &ignored))
		c->report.was_read = take_result(c, theirs, &ignored);
	return false;
}

static bool ask(struct provider_call *c, struct err *err)
{
	const char *id = c->invoice->request.id;
	CLEANUP(json_decref) json_t *theirs = NULL;

	if (!read_invoice(c, id, &theirs, NULL, err))
		return false;
	return stripe_send_money(c, &theirs, err) ? take_result(c, theirs, err)
						  : read_after_failure(c, id);
}

static bool tell_outcome(struct provider_call *c, json_t **theirs, struct err *err)
{
	if (c->report.verb == VERB_WRITE_OFF)
		return doc_is(*theirs, "status", "uncollectible") ||
		       stripe_request(c, stripe_path(c, *theirs, "/mark_uncollectible"), "", theirs,
				      err);
	if (c->report.verb == VERB_CANCEL && doc_int(*theirs, "amount_paid") > 0)
		return stripe_cancel_rest(c, theirs, err);
	if (c->report.verb == VERB_CANCEL)
		return stripe_request(c, stripe_path(c, *theirs, "/void"), "", theirs, err);
	return stripe_request(c, stripe_path(c, *theirs, ""),
			      "metadata[" STRIPE_SETTLED "]=outside", theirs, err) &&
	       stripe_check_id(*theirs, NULL, err) &&
	       stripe_request(c, stripe_path(c, *theirs, "/pay"), "paid_out_of_band=true", theirs,
			      err);
}

/* A refused credit note must not leave Stripe asking for an invoice that is settled. */
static bool end_collection(struct provider_call *c, json_t **theirs, struct err *err)
{
	const char *id = arena_printf(c->mem, "%s", doc_string(*theirs, "id"));
	const bool has_money = stripe_send_money(c, theirs, err);
	const bool is_closed =
		doc_is(*theirs, "status", "paid") || doc_is(*theirs, "status", "void");

	if (!has_money && err->code != ERR_INVALID)
		return read_after_failure(c, id);
	if (!is_closed && !tell_outcome(c, theirs, err))
		return read_after_failure(c, id);
	if (!has_money && !doc_is(*theirs, "status", "void"))
		return read_after_failure(c, id);
	return take_result(c, *theirs, err);
}

/* A draft is left alone, since Stripe never sends it.  So is what this key cannot see, such as an
 * invoice from test mode, and another invoice that only has our id. */
static bool close_invoice(struct provider_call *c, struct err *err)
{
	const char *customer = stripe_escaped(c, c->account->stripe_customer);
	const bool sent = *c->invoice->request.id;
	CLEANUP(json_decref) json_t *theirs = NULL;
	bool missing = false;

	if (sent ? !read_invoice(c, c->invoice->request.id, &theirs, &missing, err)
		 : *customer && !find_invoice(c, customer, &theirs, &missing, err))
		return false;
	c->report.request.state = REQUEST_VOID;
	if (!theirs || doc_is(theirs, "status", "draft") ||
	    (!sent && !check_amount(c, theirs, err)))
		return true;
	return end_collection(c, &theirs, err);
}

const struct provider stripe_provider = { send_invoice, ask, close_invoice };

/* ---- recovery ---- */

static const char *copied(struct arena *mem, const json_t *theirs, const char *name)
{
	return arena_printf(mem, "%s", stripe_metadata(theirs, name));
}

/* Release 430903fe wrote only the id, owner and number, and had no tax. */
static bool recover(const json_t *theirs, struct arena *mem, struct invoice *inv)
{
	char *currency = arena_printf(mem, "%s", doc_string(theirs, "currency"));
	struct slice fraction = slice_str(stripe_metadata(theirs, "pinfold_total"));
	const bool detailed = slice_cut(&fraction, '.').len > 0;
	struct err ignored;

	*inv = invoice_blank();
	for (char *p = currency; *p; p++)
		*p = (char)toupper((uint8_t)*p);
	inv->id = copied(mem, theirs, "billing_event_id");
	inv->owner = copied(mem, theirs, "pinfold_owner");
	inv->number = copied(mem, theirs, "pinfold_number");
	inv->period = arena_printf(mem, "%.7s", inv->number);
	inv->currency = detailed ? copied(mem, theirs, "pinfold_currency") : currency;
	inv->decimals = detailed && fraction.len <= DECIMALS_MAX
				? (int64_t)fraction.len
				: stripe_units_of(slice_str(currency)).max_decimals;
	inv->tax_rate = copied(mem, theirs, "pinfold_tax_rate");
	inv->serial = strtoll(stripe_metadata(theirs, "pinfold_serial"), NULL, 10);
	if (!day_parse(slice_str(stripe_metadata(theirs, "pinfold_date")), "date", &inv->date,
		       &ignored))
		inv->date = doc_int(theirs, "created") / 86400;
	inv->due = doc_int(theirs, "due_date") / 86400;
	if (*stripe_metadata(theirs, "pinfold_due_days"))
		inv->due = inv->date +
			   (int16_t)strtol(stripe_metadata(theirs, "pinfold_due_days"), NULL, 10);
	inv->provider = PROVIDER_STRIPE;
	inv->request.id = arena_printf(mem, "%s", doc_string(theirs, "id"));
	inv->request.state = REQUEST_UNKNOWN;
	inv->total = inv->net = inv->request.asked = stripe_amount(inv, theirs, "total");
	if (detailed && (!amount_parse(slice_str(stripe_metadata(theirs, "pinfold_total")),
				       inv->decimals, &inv->total) ||
			 !amount_parse(slice_str(stripe_metadata(theirs, "pinfold_net")),
				       inv->decimals, &inv->net)))
		return false;
	inv->tax = inv->total - inv->net;
	return *inv->id && owner_valid(slice_str(inv->owner)) &&
	       owner_valid(slice_str(inv->number)) && inv->total > 0 && inv->net > 0 &&
	       inv->serial >= 0 && inv->serial <= SERIAL_MAX && inv->date >= 0 && inv->due >= 0 &&
	       (inv->date > inv->due ? inv->date : inv->due) < TIME_TEXT_END / US_PER_DAY;
}

bool stripe_list(struct provider_call *c, const char **cursor, struct stripe_invoice **out,
		 size_t *n, struct err *err)
{
	CLEANUP(json_decref) json_t *list = NULL;

	if (!stripe_read_page(c, "invoices?limit=100", cursor, &list, NULL, err))
		return false;
	*out = arena_new_array(c->mem, struct stripe_invoice, json_array_size(list) + 1);
	*n = 0;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *theirs = json_array_get(list, i);

		(*out)[*n].customer = arena_printf(c->mem, "%s", doc_string(theirs, "customer"));
		*n += !doc_is(theirs, "status", "draft") &&
		      recover(theirs, c->mem, &(*out)[*n].invoice);
	}
	return true;
}
