/*
 * Webhooks from payment providers.  A message only wakes the invoice that it names, and the emitter
 * then asks the provider.  So repeated, late and reordered messages are harmless.
 */
#include "auth/signature.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/open_invoices.h"

static struct slice header_of(const struct call *c, const char *name)
{
	const struct slice *value = http_header_get(c->req, name);

	return value ? *value : SLICE_LIT("");
}

static bool is_signed(const struct call *c, bool stripe, struct err *err)
{
	const struct billing_settings *s = c->api->options.billing.settings;
	const int64_t now_s = clock_wall_us(c->api->options.clock) / US_PER_S;

	if (!s || !(stripe || slice_eq_str(c->params[0], "external")))
		return err_set(err, ERR_DENIED, "unknown payment provider");
	if (stripe)
		return stripe_verify(slice_str(s->stripe.webhook_secret), c->req->body,
				     header_of(c, "Stripe-Signature"), now_s, err);
	return webhook_verify(slice_str(s->external.webhook_secret),
			      &(struct signed_message){ header_of(c, "webhook-id"),
							header_of(c, "webhook-timestamp"),
							c->req->body },
			      header_of(c, "webhook-signature"), now_s, err);
}

bool v1_payment_webhook(struct call *c, struct err *err)
{
	const bool stripe = slice_eq_str(c->params[0], "stripe");
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct invoice_ref ref;
	const json_t *data;

	if (!is_signed(c, stripe, err)) {
		c->decision =
			(struct decision){ VERDICT_DENIED, arena_printf(c->mem, "%s", err->text) };
		return reply_error(c, API_INVALID, err->text);
	}
	c->decision = (struct decision){ VERDICT_GRANTED, "the provider's signature" };
	if (!json_parse(c->req->body, &(struct json_limits){ 0 }, &doc, err))
		return false;
	data = json_object_get(json_root(doc), "data");
	if (stripe)
		data = json_object_get(json_object_get(data, "object"), "metadata");
	ref = (struct invoice_ref){ doc_text(data, stripe ? "pinfold_owner" : "owner"),
				    doc_text(data, stripe ? "pinfold_number" : "number") };
	if (owner_valid(ref.owner) && owner_valid(ref.number)) {
		c->target_owner = arena_copy(c->mem, ref.owner);
		c->target = arena_printf(c->mem, "%.*s invoice %.*s", SLICE_FMT(c->params[0]),
					 SLICE_FMT(ref.number));
		if (!open_invoices_wake(DOCS(c), ref, err))
			return false;
		call_invoice_changed(c, NULL);
	}
	return reply_new(c, json_object());
}
