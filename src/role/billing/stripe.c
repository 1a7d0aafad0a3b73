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

#include "base/percent.h"
#include "billing/stripe_units.h"
#include "service/billing/accounts.h"
#include "service/billing/serials.h"
#include "store/upgrade_state.h"

#define API_VERSION "2026-08-26.dahlia"
#define REPLY_MAX   ((size_t)8 << 20)
#define SETTLED     "pinfold_settled" /* in the metadata: it was not paid through Stripe */

/* Idempotency keys are derived from the encoded form, so its bytes must not change. */
static const char *escaped(const struct provider_call *c, const char *text)
{
	return percent_encode_as(slice_str(text), PERCENT_KEEP_FORM, c->mem);
}

static const char *id_of(const struct provider_call *c, const json_t *object)
{
	return escaped(c, doc_string(object, "id"));
}

/* "&name=value", or nothing for an empty value. */
static const char *param(const struct provider_call *c, const char *name, const char *value)
{
	return *value ? arena_printf(c->mem, "&%s=%s", name, escaped(c, value)) : "";
}

static const char *metadata(const json_t *object, const char *name)
{
	return doc_string(json_object_get(object, "metadata"), name);
}

static const char *idempotency_key(const struct provider_call *c, const char *path,
				   const char *form)
{
	const int64_t attempt = c->report.request.attempt;
	const char *cause = arena_printf(c->mem, "%s %s", path, form);

	/* Other paths and forms name their invoice.  A customer may have been deleted meanwhile. */
	if (attempt > 0 || strcmp(path, "customers") == 0)
		cause = arena_printf(c->mem, "%s %s %" PRId64, cause, c->invoice->id, attempt);
	return doc_id_of(c->docs, cause, c->mem);
}

/* A GET if there is no form.  Replaces *out, which may hold an earlier reply.  If `missing` is given,
 * an object that does not exist sets it and is no error. */
static bool exchange(struct provider_call *c, const char *path, const char *form, json_t **out,
		     bool *missing, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const char *headers[4] = { "Stripe-Version: " API_VERSION,
				   arena_printf(c->mem, "Authorization: Bearer %s",
						s->stripe.key) };
	CLEANUP(json_decref) json_t *reply = NULL;
	const json_t *error;
	bool busy;
	long status;

	if (!*s->stripe.key)
		return err_set(err, ERR_INVALID, "billing.stripe.key is not set");
	if (form)
		headers[2] =
			arena_printf(c->mem, "Idempotency-Key: %s", idempotency_key(c, path, form));
	if (!provider_fetch(c,
			    (struct fetch_request){
				    .url = arena_printf(c->mem, "%s/v1/%s", s->stripe.url, path),
				    .body = slice_str(form ? form : ""),
				    .post = form != NULL,
				    .headers = headers,
				    .name = "Stripe",
				    .max_reply = REPLY_MAX },
			    &status, &reply, err))
		return false;
	if (status == 200) {
		json_decref(*out);
		*out = TAKE(reply);
		return true;
	}
	error = json_object_get(reply, "error");
	if (missing && doc_is(error, "code", "resource_missing"))
		return *missing = true;
	busy = status == 409 || status == 429;
	c->report.request.attempt += form && !busy;
	return err_set(err, busy || status >= 500 ? ERR_UNAVAILABLE : ERR_INVALID,
		       "Stripe: HTTP status %ld: %s", status, doc_string(error, "message"));
}

static bool request(struct provider_call *c, const char *path, const char *form, json_t **out,
		    struct err *err)
{
	return exchange(c, path, form, out, NULL, err);
}

static const char *path_of(const struct provider_call *c, const json_t *invoice, const char *action)
{
	return arena_printf(c->mem, "invoices/%s%s", id_of(c, invoice), action);
}

/* ---- amounts ---- */

static unsigned exponent_of(const struct invoice *inv)
{
	return stripe_units_of(slice_str(inv->currency)).exponent;
}

/* 0 if it is absent. */
static __int128 amount_in(const struct invoice *inv, const json_t *object, const char *name)
{
	__int128 amount;

	return amount_from_units(doc_int(object, name), exponent_of(inv), inv->decimals, &amount)
		       ? amount
		       : 0;
}

static const char *units_text(const struct provider_call *c, __int128 amount)
{
	__int128 units;

	return decimal_text(amount_to_units(amount, c->invoice->decimals, exponent_of(c->invoice),
					    &units)
				    ? units
				    : 0,
			    0, c->mem);
}

static const char *money_text(const struct provider_call *c, __int128 amount)
{
	return amount_text(amount, c->invoice->decimals, c->mem);
}

static const char *currency_of(const struct provider_call *c)
{
	char *code = arena_printf(c->mem, "%s", escaped(c, c->invoice->currency));

	for (char *p = code; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	return code;
}

/* ---- customers ---- */

static bool keep_first_customer(void *id, struct account *account, struct arena *mem UNUSED,
				struct err *err UNUSED)
{
	if (!*account->stripe_customer)
		account->stripe_customer = id;
	return true;
}

/* After an error Stripe may have made the customer all the same. */
static bool find_customer(struct provider_call *c, json_t **out, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const json_t *list;

	if (!request(c,
		     arena_printf(c->mem, "customers?limit=100%s",
				  param(c, "email", c->account->email)),
		     NULL, &page, err))
		return false;
	list = json_object_get(page, "data");
	for (size_t i = 0; i < json_array_size(list) && !*out; i++)
		if (strcmp(metadata(json_array_get(list, i), "pinfold_owner"), c->invoice->owner) ==
		    0)
			*out = json_incref(json_array_get(list, i));
	return true;
}

/* The id is durable before it is used, because invoices are looked up by customer. */
static bool need_customer(struct provider_call *c, const char **out, struct err *err)
{
	const struct invoice *inv = c->invoice;
	CLEANUP(json_decref) json_t *customer = NULL;
	struct account account;

	*out = escaped(c, c->account->stripe_customer);
	if (**out)
		return true;
	if (!*c->account->email)
		return err_set(err, ERR_INVALID,
			       "Stripe needs the owner's email address; set it with `pinfold "
			       "account set --email`");
	if ((c->report.request.attempt > 0 && !find_customer(c, &customer, err)) ||
	    (!customer &&
	     !request(c, "customers",
		      arena_printf(c->mem, "name=%s%s%s%s",
				   escaped(c, *inv->buyer.name ? inv->buyer.name : inv->owner),
				   param(c, "email", c->account->email),
				   param(c, "metadata[pinfold_owner]", inv->owner),
				   param(c, "address[line1]", inv->buyer.address)),
		      &customer, err)) ||
	    !accounts_edit(c->docs, slice_str(inv->owner), keep_first_customer,
			   (void *)doc_string(customer, "id"), c->mem, &account, err) ||
	    !store_sync(c->docs->store, store_mark(c->docs->store), err))
		return false;
	*out = escaped(c, account.stripe_customer);
	return **out || err_set(err, ERR_UNAVAILABLE, "Stripe returned a customer without an id");
}

/* ---- reading invoices ---- */

/* An object from Stripe must have an id, and that must be `id` unless it is NULL. */
static bool check_id(const json_t *object, const char *id, struct err *err)
{
	return (doc_text(object, "id").len > 0 && (!id || doc_is(object, "id", id))) ||
	       err_set(err, ERR_UNAVAILABLE,
		       "Stripe returned an object with a missing or wrong id");
}

/* Reads the page after *cursor, which becomes "" if it is the last.  `path` has a query. */
static bool read_page(struct provider_call *c, const char *path, const char **cursor, json_t **list,
		      bool *missing, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *last = *cursor;

	json_decref(TAKE(*list));
	if (!exchange(c, arena_printf(c->mem, "%s%s", path, param(c, "starting_after", *cursor)),
		      NULL, &page, missing, err))
		return false;
	*list = page ? json_incref(json_object_get(page, "data")) : json_array();
	if (!json_is_array(*list))
		return err_set(err, ERR_UNAVAILABLE, "Stripe returned no list");
	for (size_t i = 0; i < json_array_size(*list); i++) {
		if (!check_id(json_array_get(*list, i), NULL, err))
			return false;
		last = doc_string(json_array_get(*list, i), "id");
	}
	if (!json_is_true(json_object_get(page, "has_more")))
		last = "";
	else if (strcmp(last, *cursor) == 0)
		return err_set(err, ERR_UNAVAILABLE,
			       "Stripe's list does not advance to the next page");
	*cursor = arena_printf(c->mem, "%s", last);
	return true;
}

/* Lists instead of searching, because search results lag.  *out stays NULL if there is none. */
static bool find_invoice(struct provider_call *c, const char *customer, json_t **out, bool *missing,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!read_page(c, arena_printf(c->mem, "invoices?customer=%s&limit=50", customer),
			       &cursor, &list, missing, err))
			return false;
		for (size_t i = 0; i < json_array_size(list) && !*out; i++)
			if (strcmp(metadata(json_array_get(list, i), "billing_event_id"),
				   c->invoice->id) == 0)
				*out = json_incref(json_array_get(list, i));
	} while (*cursor && !*out);
	return true;
}

/* An id alone proves nothing: release 430903fe made the same one again after a restore. */
static bool check_amount(struct provider_call *c, const json_t *theirs, struct err *err)
{
	const struct invoice *inv = c->invoice;
	const __int128 total = amount_in(inv, theirs, "total");
	const bool same = total == invoice_asked(inv) || total == inv->total ||
			  (total > 0 &&
			   !strcmp(metadata(theirs, "pinfold_total"), money_text(c, inv->total)) &&
			   !strcmp(metadata(theirs, "pinfold_asked"), money_text(c, total)));

	if (!same || strcasecmp(doc_string(theirs, "currency"), inv->currency) != 0)
		return err_set(err, ERR_INVALID,
			       "Stripe's invoice %s has this invoice's id, but is for %s %s; void "
			       "this one and issue it again",
			       id_of(c, theirs), money_text(c, total),
			       escaped(c, doc_string(theirs, "currency")));
	c->report.request.asked = total;
	return true;
}

struct attempts {
	bool pending, failed;
	__int128 paid, refunded;
};

static bool add_refunds(struct provider_call *c, const char *source, struct attempts *a,
			struct err *err)
{
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!read_page(c, arena_printf(c->mem, "refunds?limit=100%s", source), &cursor,
			       &list, NULL, err))
			return false;
		for (size_t i = 0; i < json_array_size(list); i++)
			if (doc_is(json_array_get(list, i), "status", "succeeded"))
				a->refunded = amount_add(
					a->refunded,
					amount_in(c->invoice, json_array_get(list, i), "amount"));
	} while (*cursor);
	return true;
}

/* The invoice itself shows neither a debit that is processing nor a refund. */
static bool read_attempts(struct provider_call *c, const json_t *theirs, struct attempts *a,
			  struct err *err)
{
	const char *path = arena_printf(
		c->mem,
		"invoice_payments?invoice=%s&limit=100&expand[]=data.payment.payment_intent",
		id_of(c, theirs));
	CLEANUP(json_decref) json_t *list = NULL;
	const char *cursor = "";

	do {
		if (!read_page(c, path, &cursor, &list, NULL, err))
			return false;
		for (size_t i = 0; i < json_array_size(list); i++) {
			const json_t *item = json_array_get(list, i),
				     *payment = json_object_get(item, "payment");
			const json_t *intent = json_object_get(payment, "payment_intent");
			const char *source =
				json_is_object(intent)
					? param(c, "payment_intent", doc_string(intent, "id"))
					: param(c, "charge", doc_string(payment, "charge"));

			a->pending |= doc_is(intent, "status", "processing") ||
				      doc_is(intent, "status", "requires_capture") ||
				      (doc_is(intent, "status", "succeeded") &&
				       doc_is(item, "status", "open"));
			a->failed |= json_is_object(json_object_get(intent, "last_payment_error"));
			if (!doc_is(item, "status", "paid") || !*source)
				continue;
			a->paid = amount_add(a->paid, amount_in(c->invoice, item, "amount_paid"));
			if (c->report.verb == VERB_WATCH && !add_refunds(c, source, a, err))
				return false;
		}
	} while (*cursor);
	return true;
}

/* Below its minimum charge, Stripe marks an invoice as paid and adds the amount to the customer's
 * balance.  The next invoice then collects more than its total, and that surplus covers this one. */
static bool take_paid(struct provider_call *c, const json_t *theirs, struct err *err)
{
	const __int128 paid = amount_in(c->invoice, theirs, "amount_paid");
	const __int128 asked =
		c->report.request.asked > 0 ? c->report.request.asked : c->invoice->total;
	const int64_t carried = doc_int(theirs, "ending_balance");
	struct provider_report *r = &c->report;
	struct attempts a = { 0 };

	r->settled_elsewhere = *metadata(theirs, SETTLED);
	if (paid == 0 && carried > 0 && carried > doc_int(theirs, "starting_balance")) {
		r->request.state = REQUEST_DEFERRED;
		return true;
	}
	if ((r->verb == VERB_WATCH || r->settled_elsewhere) && !read_attempts(c, theirs, &a, err))
		return false;
	r->request.state = REQUEST_PAID;
	r->received = r->settled_elsewhere ? a.paid : paid > asked ? paid : asked;
	r->refunded = a.refunded;
	return true;
}

static bool take_open(struct provider_call *c, const json_t *theirs, struct err *err)
{
	struct attempts a = { 0 };

	if ((doc_int(theirs, "attempt_count") > 0 || c->fresh ||
	     c->invoice->request.state == REQUEST_PENDING) &&
	    !read_attempts(c, theirs, &a, err))
		return false;
	c->report.request.state = a.pending  ? REQUEST_PENDING
				  : a.failed ? REQUEST_FAILED
					     : REQUEST_OPEN;
	c->report.received = amount_in(c->invoice, theirs, "amount_paid");
	return true;
}

/* Stripe cannot reopen an uncollectible invoice, so after an undo that status only means payable.  A
 * server of release 430903fe would void an invoice that is written off. */
static bool counts_as_open(const struct provider_call *c, const json_t *theirs)
{
	const struct invoice *inv = c->invoice;

	if (!doc_is(theirs, "status", "uncollectible"))
		return doc_is(theirs, "status", "open");
	for (size_t i = 0; i < inv->n_history && !inv->written_off; i++)
		if (strcmp(inv->history[i].state, invoice_status_name(INVOICE_WRITTEN_OFF)) == 0)
			return true;
	return !inv->written_off && !store_upgrade_finished(c->docs->store);
}

static bool take_result(struct provider_call *c, const json_t *theirs, struct err *err)
{
	struct payment_request *r = &c->report.request;

	if (!check_id(theirs, NULL, err))
		return false;
	r->id = arena_printf(c->mem, "%s", doc_string(theirs, "id"));
	r->url = arena_printf(c->mem, "%s", doc_string(theirs, "hosted_invoice_url"));
	if (amount_in(c->invoice, theirs, "total") > 0) /* see check_amount() */
		r->asked = amount_in(c->invoice, theirs, "total");
	if (doc_is(theirs, "status", "paid"))
		return take_paid(c, theirs, err);
	if (counts_as_open(c, theirs))
		return take_open(c, theirs, err);
	r->state = doc_is(theirs, "status", "void") ? REQUEST_VOID : REQUEST_UNCOLLECTIBLE;
	return r->state == REQUEST_VOID || doc_is(theirs, "status", "uncollectible") ||
	       err_set(err, ERR_UNAVAILABLE, "Stripe's invoice has the unexpected status \"%s\"",
		       escaped(c, doc_string(theirs, "status")));
}

static bool read_invoice(struct provider_call *c, json_t **out, bool *missing, struct err *err)
{
	const char *id = c->invoice->request.id;

	return exchange(c, arena_printf(c->mem, "invoices/%s", escaped(c, id)), NULL, out, missing,
			err) &&
	       (!*out || check_id(*out, id, err));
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
		form = arena_printf(c->mem, "%s%s", form, param(c, pairs[i][0], pairs[i][1]));
	return form;
}

static bool create_draft(struct provider_call *c, const char *customer, json_t **out,
			 struct err *err)
{
	const struct invoice *inv = c->invoice;

	return request(c, "invoices",
		       arena_printf(c->mem,
				    "customer=%s&currency=%s&auto_advance=false"
				    "&collection_method=send_invoice&days_until_due=%d"
				    "&pending_invoice_items_behavior=exclude"
				    "&metadata[billing_event_id]=%s&metadata[pinfold_owner]=%s"
				    "&metadata[pinfold_number]=%s%s",
				    customer, currency_of(c), (int)(inv->due - inv->date),
				    escaped(c, inv->id), escaped(c, inv->owner),
				    escaped(c, inv->number), details_of(c)),
		       out, err);
}

/* Stripe gets the amount of tax and not only its rate, so that it cannot round differently. */
static bool add_lines(struct provider_call *c, const char *customer, json_t **draft,
		      struct err *err)
{
	const struct invoice *inv = c->invoice;
	const char *title = arena_printf(c->mem, "Pinned+storage%%2C+invoice+%s",
					 escaped(c, inv->number)),
		   *form;
	const __int128 credit = inv->total - invoice_asked(inv);
	CLEANUP(json_decref) json_t *item = NULL;

	if (inv->tax == 0 && credit == 0)
		return request(
			c, "invoiceitems",
			arena_printf(c->mem,
				     "customer=%s&invoice=%s&currency=%s&amount=%s&description=%s",
				     customer, id_of(c, *draft), currency_of(c),
				     units_text(c, inv->total), title),
			&item, err);
	form = arena_printf(c->mem, "lines[0][amount]=%s&lines[0][description]=%s",
			    units_text(c, inv->net), title);
	if (inv->tax != 0)
		form = arena_printf(c->mem,
				    "%s&lines[0][tax_amounts][0][amount]=%s"
				    "&lines[0][tax_amounts][0][taxable_amount]=%s"
				    "&lines[0][tax_amounts][0][tax_rate_data][display_name]=Tax"
				    "&lines[0][tax_amounts][0][tax_rate_data][inclusive]=false"
				    "&lines[0][tax_amounts][0][tax_rate_data][percentage]=%s",
				    form, units_text(c, inv->tax), units_text(c, inv->net),
				    escaped(c, inv->tax_rate));
	if (credit != 0)
		form = arena_printf(
			c->mem, "%s&lines[1][amount]=-%s&lines[1][description]=Paid+from+credit",
			form, units_text(c, credit));
	return request(c, path_of(c, *draft, "/add_lines"), form, draft, err) &&
	       check_id(*draft, NULL, err) && check_amount(c, *draft, err);
}

static bool send_invoice(struct provider_call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *theirs = NULL;
	const char *customer;
	bool draft;

	if (!need_customer(c, &customer, err) || !find_invoice(c, customer, &theirs, NULL, err) ||
	    (!theirs && !create_draft(c, customer, &theirs, err)) || !check_id(theirs, NULL, err))
		return false;
	draft = doc_is(theirs, "status", "draft");
	if (draft && doc_int(theirs, "subtotal") == 0 && doc_int(theirs, "total") == 0
		    ? !add_lines(c, customer, &theirs, err)
		    : !check_amount(c, theirs, err))
		return false;
	return (!draft ||
		request(c, path_of(c, theirs, "/finalize"), "auto_advance=true", &theirs, err)) &&
	       take_result(c, theirs, err);
}

static bool ask(struct provider_call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *theirs = NULL;

	return read_invoice(c, &theirs, NULL, err) && take_result(c, theirs, err);
}

static bool tell_outcome(struct provider_call *c, json_t **theirs, struct err *err)
{
	if (c->report.verb == VERB_WRITE_OFF)
		return doc_is(*theirs, "status", "uncollectible") ||
		       request(c, path_of(c, *theirs, "/mark_uncollectible"), "", theirs, err);
	if (c->report.verb == VERB_CANCEL)
		return request(c, path_of(c, *theirs, "/void"), "", theirs, err);
	return request(c, path_of(c, *theirs, ""), "metadata[" SETTLED "]=outside", theirs, err) &&
	       check_id(*theirs, NULL, err) &&
	       request(c, path_of(c, *theirs, "/pay"), "paid_out_of_band=true", theirs, err);
}

/* A draft is left alone, since Stripe never sends it.  So is what this key cannot see, such as an
 * invoice from test mode, and another invoice that only has our id. */
static bool close_invoice(struct provider_call *c, struct err *err)
{
	const char *customer = escaped(c, c->account->stripe_customer);
	const bool sent = *c->invoice->request.id;
	CLEANUP(json_decref) json_t *theirs = NULL;
	bool missing = false;

	if (sent ? !read_invoice(c, &theirs, &missing, err)
		 : *customer && !find_invoice(c, customer, &theirs, &missing, err))
		return false;
	c->report.request.state = REQUEST_VOID;
	if (!theirs || doc_is(theirs, "status", "draft") ||
	    (!sent && !check_amount(c, theirs, err)))
		return true;
	return (doc_is(theirs, "status", "paid") || doc_is(theirs, "status", "void") ||
		tell_outcome(c, &theirs, err)) &&
	       take_result(c, theirs, err);
}

const struct provider stripe_provider = { send_invoice, ask, close_invoice };

/* ---- recovery ---- */

static const char *copied(struct arena *mem, const json_t *theirs, const char *name)
{
	return arena_printf(mem, "%s", metadata(theirs, name));
}

/* Release 430903fe wrote only the id, owner and number, and had no tax. */
static bool recover(const json_t *theirs, struct arena *mem, struct invoice *inv)
{
	char *currency = arena_printf(mem, "%s", doc_string(theirs, "currency"));
	struct slice fraction = slice_str(metadata(theirs, "pinfold_total"));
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
	inv->serial = strtoll(metadata(theirs, "pinfold_serial"), NULL, 10);
	if (!day_parse(slice_str(metadata(theirs, "pinfold_date")), "date", &inv->date, &ignored))
		inv->date = doc_int(theirs, "created") / 86400;
	inv->due = doc_int(theirs, "due_date") / 86400;
	inv->provider = PROVIDER_STRIPE;
	inv->request.id = arena_printf(mem, "%s", doc_string(theirs, "id"));
	inv->request.state = REQUEST_UNKNOWN;
	inv->total = inv->net = inv->request.asked = amount_in(inv, theirs, "total");
	if (detailed &&
	    (!amount_parse(slice_str(metadata(theirs, "pinfold_total")), inv->decimals,
			   &inv->total) ||
	     !amount_parse(slice_str(metadata(theirs, "pinfold_net")), inv->decimals, &inv->net)))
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

	if (!read_page(c, "invoices?limit=100", cursor, &list, NULL, err))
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
