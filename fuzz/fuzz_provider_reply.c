/* Replies of an operator's own payment service, as provider_harness.h describes. */
#include "fuzz_target.h"

#include "provider_harness.h"

static json_t *last_reply;

static void exchange(const struct fetch_request *request UNUSED, struct slice reply)
{
	assert(!last_reply);
	last_reply = json_loadb((const char *)reply.ptr, reply.len, 0, NULL);
}

static void check(const struct provider_call *call)
{
	assert(doc_is(last_reply, "status", request_state_name(call->report.request.state)));
	assert(call->report.request.state == REQUEST_UNKNOWN || *call->report.request.id);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct provider_script script = { PROVIDER_HTTP, "USD", "{\"id\":\"1\"}",
						       exchange, check };

	provider_harness_run(&script, SLICE_OF(data, size));
	json_decref(TAKE(last_reply));
	return 0;
}
