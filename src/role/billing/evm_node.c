#include "role/billing/evm_node.h"

#include <inttypes.h>
#include <strings.h>

#include "auth/ethereum.h"

#define TRANSFER_TOPIC  "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
#define TOPIC_PADDING   "0x000000000000000000000000"
#define DECIMALS_CALL   "0x313ce567"
#define NATIVE_DECIMALS 18
#define LAG_MAX_S       1800 /* of the newest block; beyond it, the node is behind */
#define REPLY_MAX       ((size_t)32 << 20)

/* Takes over `params`.  *out is NULL for a Filecoin epoch without blocks. */
static bool rpc(struct provider_call *c, const char *method, json_t *params, json_t **out,
		struct err *err)
{
	CLEANUP(json_decref)
	json_t *request = json_pack("{sssissso}", "jsonrpc", "2.0", "id", 1, "method", method,
				    "params", params);
	CLEANUP(json_decref) json_t *reply = NULL;
	const char *url = c->options->settings->evm.url, *message;
	json_t *result;
	long status;

	if (!*url)
		return err_set(err, ERR_INVALID, "billing.evm.url is not set");
	if (!provider_fetch(c,
			    (struct fetch_request){ url, "Content-Type: application/json",
						    documents_encode(request, c->mem),
						    .name = "EVM node", .max_reply = REPLY_MAX },
			    &status, &reply, err))
		return false;
	result = json_object_get(reply, "result");
	result = json_is_null(result) ? NULL : result;
	message = doc_string(json_object_get(reply, "error"), "message");
	if (!result && !(strstr(message, "null round") && !strcmp(method, "eth_getBlockByNumber")))
		return err_set(err, ERR_UNAVAILABLE, "EVM node: %s: %s", method,
			       *message ? message
					: arena_printf(c->mem, "no result, with HTTP status %ld",
						       status));
	*out = json_incref(result);
	return true;
}

static bool read_number(struct slice text, const char *what, int64_t *out, struct err *err)
{
	__int128 n;

	if (!quantity_parse(text, &n) || n >> 60)
		return err_set(err, ERR_UNAVAILABLE, "EVM node: %s is not a number", what);
	*out = (int64_t)n;
	return true;
}

const char *evm_currency_of(const struct provider_call *c, const char *token)
{
	for (size_t i = 0; i < c->options->n_evm_tokens; i++) {
		struct slice contract = slice_str(c->options->evm_tokens[i]);
		const struct slice code = slice_cut(&contract, '=');

		if (strcmp(evm_address((const char *)contract.ptr, c->mem), token) == 0)
			return (const char *)arena_copy(c->mem, code).ptr;
	}
	return "";
}

bool evm_number(struct provider_call *c, const char *method, int64_t *out, struct err *err)
{
	CLEANUP(json_decref) json_t *result = NULL;

	return rpc(c, method, json_array(), &result, err) &&
	       read_number(json_slice(result), arena_printf(c->mem, "the result of %s", method),
			   out, err);
}

static const char *quantity(const struct provider_call *c, int64_t n)
{
	return arena_printf(c->mem, "0x%" PRIx64, n);
}

const char *evm_address(const char *text, struct arena *mem)
{
	struct eth_address address;

	return eth_address_parse(slice_str(text), &address) ? eth_address_text(&address, mem) : "";
}

bool evm_places(struct provider_call *c, const char *token, int64_t *out, struct err *err)
{
	CLEANUP(json_decref) json_t *result = NULL;

	*out = NATIVE_DECIMALS;
	if (!*token)
		return true;
	if (!rpc(c, "eth_call",
		 json_pack("[{ssss}s]", "to", token, "data", DECIMALS_CALL, "latest"), &result,
		 err))
		return err_wrap(err, "cannot read the token's decimals");
	/* A call to an address without code succeeds and returns nothing. */
	if (slice_eq_str(json_slice(result), "0x"))
		return err_set(err, ERR_INVALID,
			       "this chain has no token contract at %s; check billing.evm.tokens "
			       "and billing.evm.url",
			       token);
	if (!read_number(json_slice(result), "the token's count of decimals", out, err))
		return false;
	return *out <= 30 || err_set(err, ERR_INVALID, "the token has more than 30 decimals");
}

static bool read_time(const json_t *block, int64_t *at_us, struct err *err)
{
	int64_t seconds;

	if (!read_number(doc_text(block, "timestamp"), "a block's time", &seconds, err))
		return false;
	*at_us = seconds < TIME_TEXT_END / US_PER_S ? seconds * US_PER_S : TIME_TEXT_END - 1;
	return true;
}

bool evm_block_time(struct provider_call *c, int64_t number, int64_t *at_us, struct err *err)
{
	CLEANUP(json_decref) json_t *block = NULL;

	*at_us = 0;
	return rpc(c, "eth_getBlockByNumber", json_pack("[sb]", quantity(c, number), false), &block,
		   err) &&
	       (!block || read_time(block, at_us, err));
}

static bool read_tag(struct provider_call *c, const char *tag, int64_t *number, int64_t *at_us,
		     struct err *err)
{
	CLEANUP(json_decref) json_t *block = NULL;

	return rpc(c, "eth_getBlockByNumber", json_pack("[sb]", tag, false), &block, err) &&
	       read_number(doc_text(block, "number"), "a block's number", number, err) &&
	       read_time(block, at_us, err);
}

bool evm_read_head(struct provider_call *c, int64_t chain, struct evm_head *out, struct err *err)
{
	const struct billing_settings *s = c->options->settings;
	int64_t theirs, at_us;

	if (!evm_number(c, "eth_chainId", &theirs, err) ||
	    !read_tag(c, "latest", &out->newest, &at_us, err))
		return false;
	if (theirs != chain)
		return err_set(err, ERR_INVALID,
			       "billing.evm.url is on chain %" PRId64
			       ", but the invoice is on %" PRId64,
			       theirs, chain);
	out->current = at_us >= clock_wall_us(c->docs->clock) - LAG_MAX_S * US_PER_S;
	out->final = out->newest - s->evm.confirmations + 1;
	if (s->evm.finalized && !read_tag(c, "finalized", &out->final, &at_us, err))
		return false;
	out->final = out->final < out->newest ? out->final : out->newest;
	return true;
}

/* Anyone can make a token log a transfer of nothing from any address. */
static bool append(struct provider_call *c, const struct evm_watch *watch, struct transfer t,
		   struct slice units, struct evm_transfers *out, struct err *err)
{
	if (!*t.from || !*t.hash || strlen(t.hash) > 66 || strlen(t.index) > 20)
		return err_set(err, ERR_UNAVAILABLE,
			       "EVM node: a transfer has no valid sender or hash");
	if (!quantity_parse(units, &t.units) || t.units == 0)
		return true;
	t.to = watch->to;
	t.token = watch->token;
	t.places = watch->places;
	t.hash = arena_printf(c->mem, "%s", t.hash);
	t.index = arena_printf(c->mem, "%s", t.index);
	out->at = arena_grow(c->mem, out->at, out->n, &out->room, sizeof(t));
	out->at[out->n++] = t;
	return true;
}

static const char *topic_at(const json_t *log, size_t i)
{
	const char *topic = json_string_value(json_array_get(json_object_get(log, "topics"), i));

	return topic ? topic : "";
}

/* A transaction that was reverted has no logs. */
bool evm_read_logs(struct provider_call *c, const struct evm_watch *watch, int64_t first,
		   int64_t last, struct evm_transfers *out, struct err *err)
{
	CLEANUP(json_decref) json_t *logs = NULL;
	struct eth_address address;
	const char *to;

	if (!eth_address_parse(slice_str(watch->to), &address))
		return err_set(err, ERR_INVALID,
			       "the recipient of a payment request is not an address");
	to = arena_printf(c->mem, TOPIC_PADDING "%s",
			  hex_text(SLICE_OF(address.bytes, ETH_ADDRESS_LEN), c->mem));
	if (!rpc(c, "eth_getLogs",
		 json_pack("[{sssssss[sns]}]", "fromBlock", quantity(c, first), "toBlock",
			   quantity(c, last), "address", watch->token, "topics", TRANSFER_TOPIC,
			   to),
		 &logs, err))
		return false;
	if (!json_is_array(logs))
		return err_set(err, ERR_UNAVAILABLE, "EVM node: eth_getLogs returned no list");
	for (size_t i = 0; i < json_array_size(logs); i++) {
		const json_t *log = json_array_get(logs, i);
		struct transfer t = { .hash = doc_string(log, "transactionHash"),
				      .index = doc_string(log, "logIndex") };

		if (json_is_true(json_object_get(log, "removed")) ||
		    strcasecmp(doc_string(log, "address"), watch->token) != 0)
			continue;
		if (!read_number(doc_text(log, "blockNumber"), "a log's block", &t.block, err))
			return false;
		if (strcasecmp(topic_at(log, 0), TRANSFER_TOPIC) != 0 ||
		    strcasecmp(topic_at(log, 2), to) != 0 ||
		    !slice_starts_with(slice_str(topic_at(log, 1)), TOPIC_PADDING) ||
		    t.block < first || t.block > last)
			return err_set(err, ERR_UNAVAILABLE,
				       "EVM node: eth_getLogs returned a log outside the filter");
		t.from = evm_address(arena_printf(c->mem, "0x%s",
						  topic_at(log, 1) + strlen(TOPIC_PADDING)),
				     c->mem);
		if (!append(c, watch, t, doc_text(log, "data"), out, err))
			return false;
	}
	return true;
}

bool evm_read_block(struct provider_call *c, const struct evm_watch *watch, int64_t number,
		    struct evm_transfers *out, struct err *err)
{
	CLEANUP(json_decref) json_t *block = NULL;
	const json_t *list;

	if (!rpc(c, "eth_getBlockByNumber", json_pack("[sb]", quantity(c, number), true), &block,
		 err))
		return false;
	list = json_object_get(block, "transactions");
	if (block && !json_is_array(list))
		return err_set(err, ERR_UNAVAILABLE,
			       "EVM node: block %" PRId64 " has no list of transactions", number);
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *tx = json_array_get(list, i);
		CLEANUP(json_decref) json_t *receipt = NULL;
		struct transfer t = { .block = number,
				      .hash = doc_string(tx, "hash"),
				      .index = "native" };

		if (strcasecmp(doc_string(tx, "to"), watch->to) != 0)
			continue;
		if (!rpc(c, "eth_getTransactionReceipt", json_pack("[s]", t.hash), &receipt, err))
			return false;
		if (doc_is(receipt, "status", "0x0")) /* reverted */
			continue;
		if (!doc_is(receipt, "status", "0x1"))
			return err_set(err, ERR_UNAVAILABLE,
				       "EVM node: a receipt has no valid status");
		t.from = evm_address(doc_string(tx, "from"), c->mem);
		if (!append(c, watch, t, doc_text(tx, "value"), out, err))
			return false;
	}
	return true;
}

bool evm_account_mark(struct provider_call *c, const char *address, int64_t block, const char **out,
		      struct err *err)
{
	static const char *const methods[] = { "eth_getCode", "eth_getBalance",
					       "eth_getTransactionCount" };

	*out = "";
	for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
		CLEANUP(json_decref) json_t *result = NULL;

		if (!rpc(c, methods[i], json_pack("[ss]", address, quantity(c, block)), &result,
			 err))
			return false;
		if (i == 0 && !slice_eq_str(json_slice(result), "0x"))
			return true;
		*out = arena_printf(c->mem, "%s%.*s", *out, SLICE_FMT(json_slice(result)));
	}
	return true;
}
