#include "provider_harness.h"

#include <assert.h>

#include "store/mem/store_mem.h"

static const struct provider_script *running;
static struct slice replies;

bool __wrap_fetch_url(struct fetcher *fetcher, const struct fetch_request *request,
		      struct arena *mem, struct fetch_reply *out, struct err *err);

bool __wrap_fetch_url(struct fetcher *fetcher UNUSED, const struct fetch_request *request,
		      struct arena *mem UNUSED, struct fetch_reply *out, struct err *err)
{
	bool reachable = replies.len > 0;

	*out = (struct fetch_reply){ .status = 200, .body = slice_cut(&replies, '\n') };
	if (slice_starts_with(out->body, "!")) {
		out->status = 402;
		(void)slice_cut(&out->body, '!');
	}
	running->exchange(request, out->body);
	return reachable || err_set(err, ERR_UNAVAILABLE, "unreachable");
}

static int64_t fixed_time(struct clock *clock UNUSED)
{
	return HARNESS_NOW_S * US_PER_S;
}

static void call_provider(const struct documents *docs, uint8_t choice)
{
	static const struct billing_settings settings = {
		.stripe = { "https://stripe.invalid", "sk_test_1" },
		.evm = { "https://evm.invalid", "0x9999999999999999999999999999999999999999", 3 },
		.external = { "https://provider.invalid", "", "token" },
	};
	static const char *const tokens[] = { "USDC=0x7777777777777777777777777777777777777777",
					      "ETH=native" };
	const struct provider_options options = { &settings, tokens, ARRAY_LEN(tokens), "" };
	const struct provider *provider = running->provider;
	provider_fn *const verbs[] = { provider->create_invoice, provider->get_invoice,
				       provider->void_invoice };
	const enum provider_verb verb = choice % VERBS;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *invoice =
		json_pack("{ssssssssssssss}", "id", "ours", "owner", "acme", "number", "2027-01",
			  "date", "2027-01-01", "due", "2027-01-15", "total", "5.00", "currency",
			  running->currency);
	json_auto_t *account = json_pack("{ssssss}", "email", "ap@example.org", "payer",
					 "0x1111111111111111111111111111111111111111",
					 "stripe_customer", verb == VERB_CREATE ? "" : "cus_1");
	json_auto_t *payment = json_loads(verb == VERB_CREATE ? "{}" : running->payment, 0, NULL);
	struct provider_call call = { &options, docs, NULL, mem, invoice, account, payment };
	struct err err = { 0 };

	if (verbs[verb](&call, &err))
		running->check(&call, verb);
	else
		assert(*err.text && call.state != PAYMENT_PAID);
}

void provider_harness_run(const struct provider_script *script, struct slice input)
{
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new();
	CLEANUP(store_close) struct store *store = NULL;
	struct clock clock = { fixed_time, fixed_time };
	struct rand_seeded rand;
	struct err err;
	bool ok;

	if (input.len == 0)
		return;
	rand_init_seeded(&rand, 1);
	ok = store_open(store_mem_attach(data, NULL, 0, NULL),
			&(struct store_options){ 1, &clock, &rand.base }, &store, &err);
	assert(ok);
	running = script;
	replies = SLICE_OF(input.ptr + 1, input.len - 1);
	call_provider(&(struct documents){ store, &clock }, input.ptr[0]);
	running = NULL;
}
