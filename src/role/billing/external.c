/* The providers "http" and "grpc": a service of the operator's, as in payments.proto. */
#include <pinfold/v1/payments.pb-c.h>

#include "grpc/client.h"
#include "grpc/message_json.h"
#include "role/billing/provider.h"

static bool call_http(const struct provider_call *c, const char *method, const json_t *request,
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
		err_set(err, ERR_UNAVAILABLE, "payment provider: HTTP status %ld", status));
}

static bool call_grpc(const struct provider_call *c, const char *method, const json_t *request,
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
	static const char *const names[] = { "id",  "owner", "number",  "period",
					     "due", "total", "currency" };
	CLEANUP(json_decref) json_t *request = json_object();
	CLEANUP(json_decref) json_t *reply = NULL;

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		doc_set_text(request, names[i], doc_string(c->invoice, names[i]));
	doc_set_text(request, "email", doc_string(c->account, "email"));
	if (!(doc_is(c->invoice, "provider", "grpc") ? call_grpc : call_http)(c, method, request,
									      &reply, err))
		return false;
	for (c->state = PAYMENT_UNKNOWN; !doc_is(reply, "status", payment_state_name(c->state));
	     c->state++)
		if (c->state == PAYMENT_VOID)
			return err_set(err, ERR_UNAVAILABLE,
				       "the payment provider's reply to %s has no valid status",
				       method);
	if (doc_text(reply, "id").len > 0)
		doc_set_text(c->payment, "id", doc_string(reply, "id"));
	else if (doc_text(c->payment, "id").len == 0 && c->state != PAYMENT_UNKNOWN)
		doc_set_text(c->payment, "id", doc_string(c->invoice, "id"));
	if (doc_text(reply, "url").len > 0)
		doc_set_text(c->payment, "url", doc_string(reply, "url"));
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
	const char *url = doc_is(c->invoice, "provider", "grpc") ? s->external.grpc_url
								 : s->external.http_url;

	c->state = PAYMENT_VOID;
	return (!*url && doc_text(c->payment, "id").len == 0) || call_method(c, "VoidInvoice", err);
}

const struct provider external_provider = { create_invoice, get_invoice, void_invoice };
