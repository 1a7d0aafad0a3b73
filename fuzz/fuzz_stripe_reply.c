/* Replies of Stripe, as provider_harness.h describes. */
#include "fuzz_target.h"

#include "base/buf.h"
#include "provider_harness.h"

static struct buf last_url;
static json_t *last_reply; /* about an invoice */

/* Ids from replies go into URLs and forms.  A repeated query means that paging does not advance. */
static void exchange(const struct fetch_request *request, struct slice reply)
{
	const char *path = request->url + strlen("https://stripe.invalid");
	const struct slice url = slice_str(request->url);

	assert(slice_starts_with(url, "https://stripe.invalid/v1/") && !strpbrk(path, " #\r\n"));
	assert(!strstr(path, "//") && !strchr("/=", url.ptr[url.len - 1]));
	assert(!memmem(request->body.ptr, request->body.len, "=&", 2));
	assert(!strchr(path, '?') || !slice_eq(url, buf_slice(&last_url)));
	last_url.len = 0;
	buf_add_slice(&last_url, url);
	if (!strstr(path, "/invoices"))
		return;
	json_decref(last_reply);
	last_reply = json_loadb((const char *)reply.ptr, reply.len, 0, NULL);
}

static void check(const struct provider_call *call)
{
	const struct provider_report *r = &call->report;

	assert(r->request.state > REQUEST_UNKNOWN && *r->request.id);
	if (r->verb != VERB_ASK)
		return;
	assert(strcmp(r->request.id, "in_1") == 0 && doc_is(last_reply, "id", "in_1"));
	assert((r->request.state == REQUEST_PAID || r->request.state == REQUEST_DEFERRED) ==
	       doc_is(last_reply, "status", "paid"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct provider_script script = { PROVIDER_STRIPE, "USD", "{\"id\":\"in_1\"}",
						       exchange, check };

	provider_harness_run(&script, SLICE_OF(data, size));
	buf_free(&last_url);
	json_decref(TAKE(last_reply));
	return 0;
}
