#include "provider_harness.h"

#include <assert.h>

#include "service/billing/invoices.h"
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
	static const enum provider_verb verbs[] = { VERB_SEND,  VERB_ASK,    VERB_CANCEL,
						    VERB_WATCH, VERB_SETTLE, VERB_WRITE_OFF };
	const enum provider_verb verb = verbs[choice % 3 + (choice >= 128 ? 3 : 0)];
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *body =
		json_pack("{ssssssssssssssssssso}", "id", "ours", "owner", "acme", "number",
			  "2027-01", "date", "2027-01-01", "due", "2027-01-15", "total", "5.00",
			  "currency", running->currency, "provider",
			  provider_name(running->provider), "status",
			  verb == VERB_CANCEL ? "void" : "issued", "payment",
			  json_loads(verb == VERB_SEND ? "{}" : running->payment, 0, NULL));
	const struct account account = { "ap@example.org",
					 "0x1111111111111111111111111111111111111111",
					 verb == VERB_SEND ? "" : "cus_1",
					 .buyer = invoice_blank().buyer };
	struct invoice invoice;
	struct ledger ledger = { &invoice, 1 };
	struct provider_call call = { &options, docs, NULL, mem, &ledger, &invoice, &account };
	struct err err;
	bool ok = invoice_decode(body, mem, &invoice, &err) &&
		  invoices_create(docs, &invoice, &(bool){ false }, &err);

	assert(ok);
	ledger_settle(&ledger);
	call.report = (struct provider_report){ .verb = verb, .request = invoice.request };
	provider_run(&call);
	if (!*call.report.request.error || call.report.was_read)
		running->check(&call);
	invoice_observe(&invoice, &call.report, HARNESS_NOW_S * US_PER_S, mem);
	assert(!*call.report.request.error || call.report.was_read || invoice.n_payments == 0);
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
