#include "role/billing/provider.h"

bool provider_fetch(const struct provider_call *call, struct fetch_request request, long *status,
		    json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	struct fetch_reply reply;

	request.timeout_us = call->options->settings->timeout_us;
	if (!fetch_url(call->fetcher, &request, mem, &reply, err))
		return false;
	if (call->retry_after_us)
		*call->retry_after_us = reply.retry_after_us;
	body = json_loadb((const char *)reply.body.ptr, reply.body.len, 0, NULL);
	if (!json_is_object(body))
		return err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld without a JSON object",
			       request.name, reply.status);
	*status = reply.status;
	*out = TAKE(body);
	return true;
}

const char *payment_state_name(enum payment_state state)
{
	static const char *const names[] = { "unknown", "open", "failed", "paid", "void" };

	return names[state];
}
