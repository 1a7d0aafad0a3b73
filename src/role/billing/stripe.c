/*
 * Stripe.  An invoice takes three calls: a draft, its one item, and finalising, which sends it.
 * Each has an idempotency key.  Keys expire after a day, so every attempt first looks for what an
 * earlier one left.
 */
#include <ctype.h>

#include "base/percent.h"
#include "billing/money.h"
#include "billing/stripe_units.h"
#include "role/billing/provider.h"
#include "service/billing/accounts.h"

#define API_VERSION "2026-08-26.dahlia"
#define REPLY_MAX   ((size_t)4 << 20)

/* Idempotency keys are derived from the encoded form, so its bytes must not change. */
static const char *escaped(const struct provider_call *c, const char *text)
{
	return percent_encode_as(slice_str(text), PERCENT_KEEP_FORM, c->mem);
}

static const char *field(const struct provider_call *c, const json_t *doc, const char *name)
{
	return escaped(c, doc_string(doc, name));
}

/* A GET if there is no form.  Replaces *out, which may hold an earlier reply. */
static bool request(const struct provider_call *c, const char *path, const char *form, json_t **out,
		    struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const char *headers[4] = { "Stripe-Version: " API_VERSION,
				   arena_printf(c->mem, "Authorization: Bearer %s",
						s->stripe.key) };
	CLEANUP(json_decref) json_t *reply = NULL;
	long status;

	if (!*s->stripe.key)
		return err_set(err, ERR_INVALID, "billing.stripe.key is not set");
	if (form) /* each path and form names its invoice or owner */
		headers[2] = arena_printf(
			c->mem, "Idempotency-Key: %s",
			doc_id_of(c->docs, arena_printf(c->mem, "%s %s", path, form), c->mem));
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
	if (status != 200)
		return err_set(err, ERR_UNAVAILABLE, "Stripe: HTTP status %ld: %s", status,
			       doc_string(json_object_get(reply, "error"), "message"));
	json_decref(*out);
	*out = TAKE(reply);
	return true;
}

static enum doc_step keep_first_customer(void *customer, struct doc_edit *edit)
{
	if (doc_text(edit->body, "stripe_customer").len > 0) {
		doc_set_text(customer, "id", doc_string(edit->body, "stripe_customer"));
		return DOC_KEEP;
	}
	doc_set_text(edit->body, "stripe_customer", doc_string(customer, "id"));
	return DOC_PUT;
}

/* The id is durable before it is used, because invoices are looked up by customer. */
static bool need_customer(const struct provider_call *c, const char **out, struct err *err)
{
	const char *owner = field(c, c->invoice, "owner"), *email = field(c, c->account, "email");
	CLEANUP(json_decref) json_t *customer = NULL;

	*out = field(c, c->account, "stripe_customer");
	if (**out)
		return true;
	if (!*email)
		return err_set(
			err, ERR_INVALID,
			"Stripe needs the owner's email address; set it with `pinfold account "
			"set --email`");
	if (!request(c, "customers",
		     arena_printf(c->mem, "name=%s&email=%s&metadata[pinfold_owner]=%s", owner,
				  email, owner),
		     &customer, err) ||
	    !documents_edit(c->docs, account_name(doc_text(c->invoice, "owner")),
			    keep_first_customer, customer, err) ||
	    !store_sync(c->docs->store, store_mark(c->docs->store), err))
		return false;
	*out = field(c, customer, "id");
	return **out || err_set(err, ERR_UNAVAILABLE, "Stripe returned a customer without an id");
}

/* An invoice from Stripe must have an id, and that must be `id` unless it is NULL. */
static bool check_id(const json_t *invoice, const char *id, struct err *err)
{
	return (doc_text(invoice, "id").len > 0 && (!id || doc_is(invoice, "id", id))) ||
	       err_set(err, ERR_UNAVAILABLE,
		       "Stripe returned an invoice with a missing or wrong id");
}

/* Lists instead of searching, because search results lag.  *out stays NULL if there is none. */
static bool find_invoice(const struct provider_call *c, const char *customer, json_t **out,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *after = "";

	for (;;) {
		const char *before = after;
		const json_t *list;

		if (!request(c,
			     arena_printf(c->mem, "invoices?customer=%s&limit=50%s", customer,
					  after),
			     NULL, &page, err))
			return false;
		list = json_object_get(page, "data");
		if (!json_is_array(list))
			return err_set(err, ERR_UNAVAILABLE, "Stripe returned no list of invoices");
		for (size_t i = 0; i < json_array_size(list); i++) {
			json_t *item = json_array_get(list, i);

			if (!check_id(item, NULL, err))
				return false;
			after = arena_printf(c->mem, "&starting_after=%s", field(c, item, "id"));
			if (doc_is(json_object_get(item, "metadata"), "billing_event_id",
				   doc_string(c->invoice, "id"))) {
				*out = json_incref(item);
				return true;
			}
		}
		if (!json_is_true(json_object_get(page, "has_more")))
			return true;
		if (strcmp(after, before) == 0)
			return err_set(
				err, ERR_UNAVAILABLE,
				"Stripe's list of invoices does not advance to the next page");
	}
}

static bool take_result(struct provider_call *c, const json_t *theirs, struct err *err)
{
	if (!check_id(theirs, NULL, err))
		return false;
	if (doc_is(theirs, "status", "paid"))
		c->state = PAYMENT_PAID;
	else if (doc_is(theirs, "status", "void"))
		c->state = PAYMENT_VOID;
	else if (doc_is(theirs, "status", "uncollectible"))
		c->state = PAYMENT_FAILED;
	else if (doc_is(theirs, "status", "open"))
		c->state = doc_int(theirs, "attempt_count") > 0 ? PAYMENT_FAILED : PAYMENT_OPEN;
	else
		return err_set(err, ERR_UNAVAILABLE,
			       "Stripe's invoice has the unexpected status \"%s\"",
			       field(c, theirs, "status"));
	doc_set_text(c->payment, "id", doc_string(theirs, "id"));
	doc_set_text(c->payment, "url", doc_string(theirs, "hosted_invoice_url"));
	return true;
}

static const char *currency_of(const struct provider_call *c)
{
	char *code = arena_printf(c->mem, "%s", field(c, c->invoice, "currency"));

	for (char *p = code; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	return code;
}

static bool create_draft(const struct provider_call *c, const char *customer, json_t **out,
			 struct err *err)
{
	int64_t date, due;

	return day_parse(doc_text(c->invoice, "date"), "date", &date, err) &&
	       day_parse(doc_text(c->invoice, "due"), "due", &due, err) &&
	       request(c, "invoices",
		       arena_printf(c->mem,
				    "customer=%s&currency=%s&auto_advance=false"
				    "&collection_method=send_invoice&days_until_due=%d"
				    "&pending_invoice_items_behavior=exclude"
				    "&metadata[billing_event_id]=%s&metadata[pinfold_owner]=%s"
				    "&metadata[pinfold_number]=%s",
				    customer, currency_of(c), (int)(due - date),
				    field(c, c->invoice, "id"), field(c, c->invoice, "owner"),
				    field(c, c->invoice, "number")),
		       out, err);
}

static bool add_item(const struct provider_call *c, const char *customer, const json_t *draft,
		     struct err *err)
{
	const struct stripe_units units = stripe_units_of(doc_text(c->invoice, "currency"));
	CLEANUP(json_decref) json_t *item = NULL;
	__int128 amount;

	if (!decimal_parse(doc_text(c->invoice, "total"), units.exponent, &amount))
		return err_set(err, ERR_INVALID,
			       "the total has more decimal places than Stripe allows");
	return request(c, "invoiceitems",
		       arena_printf(c->mem,
				    "customer=%s&invoice=%s&currency=%s&amount=%s"
				    "&description=Pinned+storage%%2C+invoice+%s",
				    customer, field(c, draft, "id"), currency_of(c),
				    decimal_text(amount, 0, c->mem),
				    field(c, c->invoice, "number")),
		       &item, err);
}

static bool create_invoice(struct provider_call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *theirs = NULL;
	const char *customer;

	if (!need_customer(c, &customer, err) || !find_invoice(c, customer, &theirs, err) ||
	    (!theirs && !create_draft(c, customer, &theirs, err)) || !check_id(theirs, NULL, err))
		return false;
	if (doc_is(theirs, "status", "draft") &&
	    ((doc_int(theirs, "subtotal") == 0 && !add_item(c, customer, theirs, err)) ||
	     !request(c, arena_printf(c->mem, "invoices/%s/finalize", field(c, theirs, "id")),
		      "auto_advance=true", &theirs, err)))
		return false;
	return take_result(c, theirs, err);
}

static bool get_invoice(struct provider_call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *theirs = NULL;

	return request(c, arena_printf(c->mem, "invoices/%s", field(c, c->payment, "id")), NULL,
		       &theirs, err) &&
	       check_id(theirs, doc_string(c->payment, "id"), err) && take_result(c, theirs, err);
}

/* A draft is left alone, since Stripe never sends it. */
static bool void_invoice(struct provider_call *c, struct err *err)
{
	const char *customer = field(c, c->account, "stripe_customer");
	CLEANUP(json_decref) json_t *theirs = NULL;

	if (*customer && !find_invoice(c, customer, &theirs, err))
		return false;
	c->state = PAYMENT_VOID;
	if (!theirs || doc_is(theirs, "status", "draft"))
		return true;
	if (!doc_is(theirs, "status", "paid") && !doc_is(theirs, "status", "void") &&
	    !request(c, arena_printf(c->mem, "invoices/%s/void", field(c, theirs, "id")), "",
		     &theirs, err))
		return false;
	return take_result(c, theirs, err);
}

const struct provider stripe_provider = { create_invoice, get_invoice, void_invoice };
