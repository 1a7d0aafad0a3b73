#include "role/billing/provider.h"

#include <assert.h>

bool provider_fetch(struct provider_call *call, struct fetch_request request, long *status,
		    json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	struct fetch_reply reply;

	request.timeout_us = call->options->settings->timeout_us;
	if (!fetch_url(call->fetcher, &request, mem, &reply, err))
		return false;
	call->retry_after_us = reply.retry_after_us;
	body = json_loadb((const char *)reply.body.ptr, reply.body.len, 0, NULL);
	if (!json_is_object(body))
		return err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld without a JSON object",
			       request.name, reply.status);
	*status = reply.status;
	*out = TAKE(body);
	return true;
}

const char *provider_error_text(const struct err *err, struct arena *mem)
{
	char *text = arena_printf(mem, "%s", *err->text ? err->text : "unknown error");
	json_auto_t *valid = json_string(text);

	for (char *p = text; !valid && *p; p++)
		if ((uint8_t)*p >= 0x80)
			*p = '?';
	return text;
}

void provider_run(struct provider_call *call)
{
	const enum provider_kind kind = call->invoice->provider;
	const struct provider *p = kind == PROVIDER_STRIPE ? &stripe_provider
				   : kind == PROVIDER_EVM  ? &evm_provider
							   : &external_provider;
	const enum provider_verb verb = call->report.verb;
	struct payment_request *r = &call->report.request;
	struct err err = { 0 };

	assert(kind != PROVIDER_MANUAL && verb != VERB_NONE);
	r->error = "";
	r->permanent = false;
	if ((verb == VERB_SEND ? p->send : verb <= VERB_WATCH ? p->ask : p->close)(call, &err))
		return;
	r->error = provider_error_text(&err, call->mem);
	r->permanent = err.code == ERR_INVALID;
}
