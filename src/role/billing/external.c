/* The providers "http" and "grpc": a service of the operator's, as in payments.proto. */
#include <pinfold/v1/payments.pb-c.h>

#include "grpc/client.h"
#include "grpc/message_json.h"
#include "role/billing/provider.h"

static bool call_http(struct provider_call *c, const char *method, const json_t *request,
		      json_t **out, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const char *headers[3] = { "Content-Type: application/json" };
	long status;

	if (!*s->external.http_url)
		return err_set(err, ERR_INVALID, "billing.external.http_url is not set");
	if (*s->external.token)
		headers[1] = arena_printf(c->mem, "Authorization: Bearer %s", s->external.token);
	return provider_fetch(c,
			      (struct fetch_request){ .url = arena_printf(c->mem, "%s/%s",
									  s->external.http_url,
									  method),
						      .body = documents_encode(request, c->mem),
						      .headers = headers,
						      .name = "payment provider" },
			      &status, out, err) &&
	       (status == 200 ||
		err_set(err,
			status >= 500 || status == 408 || status == 409 || status == 429
				? ERR_UNAVAILABLE
				: ERR_INVALID,
			"payment provider: HTTP status %ld", status));
}

static bool call_grpc(struct provider_call *c, const char *method, const json_t *request,
		      json_t **out, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const struct grpc_client_options options = {
		.url = s->external.grpc_url,
		.token = *s->external.token ? s->external.token : NULL,
		.ca_file = *c->options->ca_file ? c->options->ca_file : NULL,
	};
	const struct grpc_unary call = {
		.path = arena_printf(c->mem, "/pinfold.v1.PaymentProvider/%s", method),
		.request = message_from_json(&pinfold__v1__invoice__descriptor, request, c->mem),
		.output = &pinfold__v1__payment__descriptor,
		.timeout_us = s->timeout_us,
	};
	CLEANUP(grpc_client_free) struct grpc_client *client = NULL;
	const ProtobufCMessage *reply;

	if (!*options.url)
		return err_set(err, ERR_INVALID, "billing.external.grpc_url is not set");
	if (!grpc_client_new(&options, &client, err) ||
	    !(reply = grpc_invoke(client, &call, c->mem, err)) || !message_to_json(reply, out, err))
		return err_wrap(err, "payment provider");
	return true;
}

static bool call_method(struct provider_call *c, const char *method, struct err *err)
{
	const struct invoice *inv = c->invoice;
	struct payment_request *r = &c->report.request;
	CLEANUP(json_decref) json_t *request = json_object();
	CLEANUP(json_decref) json_t *reply = NULL;

	doc_set_text(request, "id", inv->id);
	doc_set_text(request, "owner", inv->owner);
	doc_set_text(request, "number", inv->number);
	doc_set_text(request, "period", inv->period);
	doc_set_text(request, "due", day_text(inv->due, c->mem));
	doc_set_text(request, "total", amount_text(invoice_asked(inv), inv->decimals, c->mem));
	doc_set_text(request, "currency", inv->currency);
	doc_set_text(request, "email", c->account->email);
	if (!(inv->provider == PROVIDER_GRPC ? call_grpc : call_http)(c, method, request, &reply,
								      err))
		return false;
	for (r->state = REQUEST_UNKNOWN; !doc_is(reply, "status", request_state_name(r->state));
	     r->state++)
		if (r->state == REQUEST_VOID)
			return err_set(err, ERR_UNAVAILABLE,
				       "the payment provider's reply to %s has no valid status",
				       method);
	if (doc_text(reply, "id").len > 0)
		r->id = arena_printf(c->mem, "%s", doc_string(reply, "id"));
	else if (!*r->id && r->state != REQUEST_UNKNOWN)
		r->id = inv->id;
	if (doc_text(reply, "url").len > 0)
		r->url = arena_printf(c->mem, "%s", doc_string(reply, "url"));
	if (r->state == REQUEST_PAID)
		c->report.received = invoice_asked(inv);
	if (doc_text(reply, "paid").len > 0 &&
	    !day_parse(doc_text(reply, "paid"), "paid", &c->report.received_on, &(struct err){ 0 }))
		c->report.received_on = 0; /* an earlier provider may use this name otherwise */
	return true;
}

static bool create_invoice(struct provider_call *c, struct err *err)
{
	return call_method(c, "CreateInvoice", err);
}

static bool get_invoice(struct provider_call *c, struct err *err)
{
	return call_method(c, "GetInvoice", err);
}

static bool void_invoice(struct provider_call *c, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	const char *url =
		c->invoice->provider == PROVIDER_GRPC ? s->external.grpc_url : s->external.http_url;

	c->report.request.state = REQUEST_VOID;
	return (!*url && !*c->invoice->request.id) || call_method(c, "VoidInvoice", err);
}

const struct provider external_provider = { create_invoice, get_invoice, void_invoice };
