#include "role/billing/stripe_api.h"

#include <ctype.h>
#include <inttypes.h>

#include "base/percent.h"
#include "billing/stripe_units.h"

#define API_VERSION "2026-08-26.dahlia"
#define REPLY_MAX   ((size_t)8 << 20)

/* Idempotency keys are derived from the encoded form, so its bytes must not change. */
const char *stripe_escaped(const struct provider_call *c, const char *text)
{
	return percent_encode_as(slice_str(text), PERCENT_KEEP_FORM, c->mem);
}

const char *stripe_id(const struct provider_call *c, const json_t *object)
{
	return stripe_escaped(c, doc_string(object, "id"));
}

/* "&name=value", or nothing for an empty value. */
const char *stripe_param(const struct provider_call *c, const char *name, const char *value)
{
	return *value ? arena_printf(c->mem, "&%s=%s", name, stripe_escaped(c, value)) : "";
}

const char *stripe_metadata(const json_t *object, const char *name)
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

bool stripe_exchange(struct provider_call *c, const char *path, const char *form, json_t **out,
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
	/* The update of a customer has no invoice.  With a key, a return to an earlier value would be ignored. */
	if (form && c->invoice)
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

bool stripe_request(struct provider_call *c, const char *path, const char *form, json_t **out,
		    struct err *err)
{
	return stripe_exchange(c, path, form, out, NULL, err);
}

const char *stripe_path(const struct provider_call *c, const json_t *invoice, const char *action)
{
	return arena_printf(c->mem, "invoices/%s%s", stripe_id(c, invoice), action);
}

static unsigned exponent_of(const struct invoice *inv)
{
	return stripe_units_of(slice_str(inv->currency)).exponent;
}

__int128 stripe_amount(const struct invoice *inv, const json_t *object, const char *name)
{
	__int128 amount;

	return amount_from_units(doc_int(object, name), exponent_of(inv), inv->decimals, &amount)
		       ? amount
		       : 0;
}

const char *stripe_amount_param(const struct provider_call *c, __int128 amount)
{
	__int128 units;

	return decimal_text(amount_to_units(amount, c->invoice->decimals, exponent_of(c->invoice),
					    &units)
				    ? units
				    : 0,
			    0, c->mem);
}

const char *stripe_currency(const struct provider_call *c)
{
	char *code = arena_printf(c->mem, "%s", stripe_escaped(c, c->invoice->currency));

	for (char *p = code; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	return code;
}

bool stripe_check_id(const json_t *object, const char *id, struct err *err)
{
	return (doc_text(object, "id").len > 0 && (!id || doc_is(object, "id", id))) ||
	       err_set(err, ERR_UNAVAILABLE,
		       "Stripe returned an object with a missing or wrong id");
}

bool stripe_read_page(struct provider_call *c, const char *path, const char **cursor, json_t **list,
		      bool *missing, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *last = *cursor;

	json_decref(TAKE(*list));
	if (!stripe_exchange(c,
			     arena_printf(c->mem, "%s%s", path,
					  stripe_param(c, "starting_after", *cursor)),
			     NULL, &page, missing, err))
		return false;
	*list = page ? json_incref(json_object_get(page, "data")) : json_array();
	if (!json_is_array(*list))
		return err_set(err, ERR_UNAVAILABLE, "Stripe returned no list");
	for (size_t i = 0; i < json_array_size(*list); i++) {
		if (!stripe_check_id(json_array_get(*list, i), NULL, err))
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
