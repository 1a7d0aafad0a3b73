/*
 * Replies of an EVM node.  The first byte selects a token or the native currency, and the rest is as
 * provider_harness.h describes.
 */
#include "fuzz_target.h"

#include <strings.h>

#include "billing/money.h"
#include "provider_harness.h"
#include "role/billing/evm_scan.h"
#include "service/billing/invoices.h"

#define FIRST_BLOCK 16
#define PAYER       "1111111111111111111111111111111111111111"
#define SHOP        "9999999999999999999999999999999999999999"
#define PADDING     "0x000000000000000000000000"
#define PAYMENT(token)                                                                       \
	"{\"id\":\"ours\",\"chain\":1,\"from\":\"0x" PAYER "\",\"to\":\"0x" SHOP "\"," token \
	"\"amount\":\"5000000\",\"first_block\":16,\"scan\":{\"next\":16,\"nonce\":-1}}"

static struct seen {
	bool transfer;   /* from the payer to the recipient, in a block that was asked for */
	bool unreadable; /* a block or receipt that may have held the payment */
} seen;

static bool is_within(const json_t *item, const json_t *first, const json_t *last)
{
	__int128 block, low, high;

	return quantity_parse(doc_text(item, "blockNumber"), &block) &&
	       quantity_parse(json_slice(first), &low) && quantity_parse(json_slice(last), &high) &&
	       block >= low && block <= high;
}

static bool has_topic(const json_t *log, size_t i, const char *topic)
{
	const char *given = json_string_value(json_array_get(json_object_get(log, "topics"), i));

	return given && strcasecmp(given, topic) == 0;
}

static void exchange(const struct fetch_request *request, struct slice bytes)
{
	json_auto_t *call = json_loadb((const char *)request->body.ptr, request->body.len, 0, NULL);
	json_auto_t *reply = json_loadb((const char *)bytes.ptr, bytes.len, 0, NULL);
	const json_t *params = json_object_get(call, "params"), *first = json_array_get(params, 0);
	const json_t *result = json_object_get(reply, "result");

	assert(json_is_array(params));
	if (doc_is(call, "method", "eth_getLogs")) {
		for (size_t i = 0; i < json_array_size(result); i++) {
			const json_t *log = json_array_get(result, i);

			seen.transfer |= has_topic(log, 1, PADDING PAYER) &&
					 has_topic(log, 2, PADDING SHOP) &&
					 is_within(log, json_object_get(first, "fromBlock"),
						   json_object_get(first, "toBlock"));
		}
	} else if (doc_is(call, "method", "eth_getTransactionReceipt")) {
		seen.transfer |= doc_is(result, "status", "0x1");
		seen.unreadable |=
			!doc_is(result, "status", "0x1") && !doc_is(result, "status", "0x0");
	} else if (json_is_true(json_array_get(params, 1)) && result && !json_is_null(result)) {
		seen.unreadable |= !json_is_array(json_object_get(result, "transactions"));
	}
}

static void check(const struct provider_call *call)
{
	const struct payment_request *r = &call->report.request;
	struct provider_call reader = *call;
	struct evm_scan scan;
	struct ledger ledger;
	struct err err;
	bool ok = invoices_read(call->docs, SLICE_LIT("acme"), call->mem, &ledger, &err) &&
		  evm_scan_read(&reader, 1, &scan, &err);

	assert(ok && !seen.unreadable);
	assert(ledger.at[0].n_payments == 0 ||
	       (seen.transfer && *ledger.at[0].request.transaction));
	if (call->report.verb == VERB_SEND)
		assert(r->state == REQUEST_OPEN && r->first_block > 0 &&
		       slice_starts_with(slice_str(r->url), "ethereum:0x"));
	else
		assert(scan.next >= FIRST_BLOCK + call->more);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct provider_script scripts[] = {
		{ PROVIDER_EVM, "USDC",
		  PAYMENT("\"token\":\"0x7777777777777777777777777777777777777777\","), exchange,
		  check },
		{ PROVIDER_EVM, "ETH", PAYMENT(""), exchange, check },
	};

	seen = (struct seen){ 0 };
	if (size > 0)
		provider_harness_run(&scripts[data[0] % 2], SLICE_OF(data + 1, size - 1));
	return 0;
}
