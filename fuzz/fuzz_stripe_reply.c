/* Replies of Stripe, as provider_harness.h describes. */
#include "fuzz_target.h"

#include "base/buf.h"
#include "provider_harness.h"

static struct buf last_url;
static json_t *last_reply;

/* Ids from replies go into URLs and forms.  A repeated URL means that paging does not advance. */
static void exchange(const struct fetch_request *request, struct slice reply)
{
	const char *path = request->url + strlen("https://stripe.invalid");
	const struct slice url = slice_str(request->url);

	assert(slice_starts_with(url, "https://stripe.invalid/v1/") && !strpbrk(path, " #\r\n"));
	assert(!strstr(path, "//") && !strchr("/=", url.ptr[url.len - 1]));
	assert(!memmem(request->body.ptr, request->body.len, "=&", 2));
	assert(!slice_eq(url, buf_slice(&last_url)));
	last_url.len = 0;
	buf_add_slice(&last_url, url);
	json_decref(last_reply);
	last_reply = json_loadb((const char *)reply.ptr, reply.len, 0, NULL);
}

static void check(const struct provider_call *call, enum provider_verb verb)
{
	assert(call->state != PAYMENT_UNKNOWN && doc_text(call->payment, "id").len > 0);
	if (verb != VERB_GET)
		return;
	assert(doc_is(call->payment, "id", "in_1") && doc_is(last_reply, "id", "in_1"));
	assert((call->state == PAYMENT_PAID) == doc_is(last_reply, "status", "paid"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct provider_script script = { &stripe_provider, "USD", "{\"id\":\"in_1\"}",
						       exchange, check };

	provider_harness_run(&script, SLICE_OF(data, size));
	buf_free(&last_url);
	json_decref(TAKE(last_reply));
	return 0;
}
