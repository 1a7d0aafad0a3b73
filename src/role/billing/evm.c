/*
 * Payments on an EVM chain, read over Ethereum JSON-RPC.  Nothing is signed or sent.
 *
 * Each invoice scans the confirmed blocks since its payment request for one transfer of its exact
 * amount from the owner's registered address.  An "evm_transfer" document gives a transfer to one
 * invoice for good: the owner's oldest that it fits.
 */
#include <inttypes.h>
#include <strings.h>

#include "auth/ethereum.h"
#include "billing/money.h"
#include "role/billing/provider.h"
#include "service/billing/invoices.h"

#define TRANSFER_TOPIC  "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
#define DECIMALS_CALL   "0x313ce567"
#define NATIVE_DECIMALS 18
#define LOG_BLOCKS      500  /* of one eth_getLogs; nodes limit the range */
#define FULL_BLOCKS     50   /* read in one call of the provider */
#define LAG_MAX_S       1800 /* of the newest block; beyond it, the node is behind */
#define REPLY_MAX       ((size_t)32 << 20)

/* Takes over `params`.  *out is NULL for a Filecoin epoch without blocks. */
static bool rpc(const struct provider_call *c, const char *method, json_t *params, json_t **out,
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
	message = doc_string(json_object_get(reply, "error"), "message");
	if ((!result || json_is_null(result)) &&
	    !(strstr(message, "null round") && !strcmp(method, "eth_getBlockByNumber")))
		return err_set(err, ERR_UNAVAILABLE, "EVM node: %s: %s", method,
			       *message ? message : "no result");
	*out = json_incref(result);
	return true;
}

static bool rpc_number(const struct provider_call *c, const char *method, json_t *params,
		       int64_t *out, struct err *err)
{
	CLEANUP(json_decref) json_t *result = NULL;
	__int128 n;

	if (!rpc(c, method, params, &result, err))
		return false;
	if (!quantity_parse(json_slice(result), &n) || n >> 60)
		return err_set(err, ERR_UNAVAILABLE, "EVM node: %s returned no number", method);
	*out = (int64_t)n;
	return true;
}

static const char *quantity(const struct provider_call *c, int64_t n)
{
	return arena_printf(c->mem, "0x%" PRIx64, n);
}

/* The token's contract, "native", or NULL. */
static const char *token_of(const struct provider_call *c)
{
	for (size_t i = 0; i < c->options->n_evm_tokens; i++) {
		struct slice item = slice_str(c->options->evm_tokens[i]);

		if (slice_eq(slice_cut(&item, '='), doc_text(c->invoice, "currency")))
			return (const char *)item.ptr;
	}
	return NULL;
}

static const char *checksummed(const struct provider_call *c, const char *text)
{
	struct eth_address address;

	return eth_address_parse(slice_str(text), &address) ? eth_address_text(&address, c->mem)
							    : "";
}

static bool amount_of(const struct provider_call *c, const char *token, const char **out,
		      struct err *err)
{
	int64_t decimals = NATIVE_DECIMALS;
	__int128 amount;

	if (*token &&
	    !rpc_number(c, "eth_call",
			json_pack("[{ssss}s]", "to", token, "data", DECIMALS_CALL, "latest"),
			&decimals, err))
		return err_wrap(err, "cannot read the token's decimals");
	if (decimals > 30 ||
	    !decimal_parse(doc_text(c->invoice, "total"), (unsigned)decimals, &amount))
		return err_set(err, ERR_INVALID,
			       "the invoice total cannot be expressed in the token, which has %d "
			       "decimal places",
			       (int)decimals);
	*out = decimal_text(amount, 0, c->mem);
	return true;
}

/* The payment request is an ERC-681 URL. */
static bool create_invoice(struct provider_call *c, struct err *err)
{
	const char *to = checksummed(c, c->options->settings->evm.recipient);
	const char *from = checksummed(c, doc_string(c->account, "payer"));
	const char *token = token_of(c), *amount = NULL;
	int64_t chain, head;

	if (!*to || !token)
		return err_set(
			err, ERR_INVALID,
			"billing.evm.recipient must be set, and billing.evm.tokens must list %s",
			doc_string(c->invoice, "currency"));
	if (!*from)
		return err_set(err, ERR_INVALID,
			       "the owner has no payer address; set it with `pinfold account set "
			       "--payer`");
	token = checksummed(c, token);
	if (!rpc_number(c, "eth_chainId", json_array(), &chain, err) ||
	    !rpc_number(c, "eth_blockNumber", json_array(), &head, err) ||
	    !amount_of(c, token, &amount, err))
		return false;
	json_object_update_new(
		c->payment, json_pack("{sssIsssssssIs{sIsi}}", "id", doc_string(c->invoice, "id"),
				      "chain", (json_int_t)chain, "from", from, "to", to, "amount",
				      amount, "first_block", (json_int_t)head + 1, "scan", "next",
				      (json_int_t)head + 1, "nonce", -1));
	doc_set_text(c->payment, "token", token);
	doc_set_text(c->payment, "url",
		     *token ? arena_printf(c->mem,
					   "ethereum:%s@%" PRId64 "/transfer?address=%s&uint256=%s",
					   token, chain, to, amount)
			    : arena_printf(c->mem, "ethereum:%s@%" PRId64 "?value=%s", to, chain,
					   amount));
	c->state = PAYMENT_OPEN;
	return true;
}

static bool has_address(const struct provider_call *c, const json_t *item, const char *theirs,
			const char *ours)
{
	return !strcasecmp(doc_string(item, theirs), doc_string(c->payment, ours));
}

static bool has_amount(const struct provider_call *c, const json_t *item, const char *name)
{
	__int128 amount;

	return quantity_parse(doc_text(item, name), &amount) &&
	       doc_is(c->payment, "amount", decimal_text(amount, 0, c->mem));
}

static bool awaits_the_same(const struct provider_call *c, const json_t *payment, int64_t block)
{
	static const char *const names[] = { "from", "to", "token", "amount" };

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (!doc_is(payment, names[i], doc_string(c->payment, names[i])))
			return false;
	return doc_int(payment, "chain") == doc_int(c->payment, "chain") &&
	       doc_int(payment, "first_block") <= block && !doc_is(payment, "status", "paid") &&
	       !doc_is(payment, "status", "void");
}

/* Otherwise an owner who pays on time could still fall into debt for the older invoice. */
static bool yield_to_older(const struct provider_call *c, int64_t block, struct err *err)
{
	struct invoice_ref ref = { doc_text(c->invoice, "owner") };
	CLEANUP(json_decref) json_t *all = NULL;

	if (!invoices_list(c->docs, ref.owner, &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		ref.number = slice_str(json_object_iter_key(it));
		if (slice_cmp(ref.number, doc_text(c->invoice, "number")) < 0 &&
		    awaits_the_same(c, json_object_get(json_object_iter_value(it), "payment"),
				    block))
			return open_invoices_wake(c->docs, ref, err) &&
			       err_set(err, ERR_UNAVAILABLE,
				       "a payment arrived that is credited to the older unpaid "
				       "invoice %.*s, which has the same amount",
				       SLICE_FMT(ref.number));
	}
	return true;
}

/* Settles the invoice with a transfer, which a log or a receipt describes, unless that has paid
 * another. */
static bool consume(struct provider_call *c, const json_t *transfer, const char *index,
		    struct err *err)
{
	const char *hash = doc_string(transfer, "transactionHash");
	const struct doc_name name = { DOCUMENT_EVM_TRANSFER, doc_text(c->payment, "from"),
				       slice_str(arena_printf(c->mem, "%" PRId64 " %s %s",
							      doc_int(c->payment, "chain"), hash,
							      index)) };
	CLEANUP(json_decref)
	json_t *ours = json_pack("{ss}", "invoice", doc_string(c->invoice, "id"));
	CLEANUP(json_decref) json_t *stored = NULL;
	__int128 block;

	if (!*hash || !quantity_parse(doc_text(transfer, "blockNumber"), &block))
		return err_set(err, ERR_UNAVAILABLE,
			       "EVM node: a transfer has no hash or block number");
	if (!documents_get(c->docs, name, &stored, err) ||
	    (!stored && !(yield_to_older(c, (int64_t)block, err) &&
			  documents_create(c->docs, name, ours, 0, &(bool){ false }, err) &&
			  documents_get(c->docs, name, &stored, err))))
		return false;
	if (json_equal(ours, stored)) {
		doc_set_text(c->payment, "transaction", hash);
		c->state = PAYMENT_PAID;
	}
	return true;
}

static const char *topic_of(const struct provider_call *c, const char *name)
{
	struct eth_address address = { 0 };
	bool valid = eth_address_parse(doc_text(c->payment, name), &address);

	return arena_printf(c->mem, "0x%024d%s", 0,
			    valid ? hex_text(SLICE_OF(address.bytes, ETH_ADDRESS_LEN), c->mem)
				  : "");
}

/* Whether a log matches the topics and blocks that the node was asked for. */
static bool matches_filter(const struct provider_call *c, const json_t *log, int64_t first,
			   int64_t last)
{
	const char *const topics[] = { TRANSFER_TOPIC, topic_of(c, "from"), topic_of(c, "to") };
	__int128 block;

	for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
		const char *topic =
			json_string_value(json_array_get(json_object_get(log, "topics"), i));

		if (!topic || strcasecmp(topic, topics[i]) != 0)
			return false;
	}
	return quantity_parse(doc_text(log, "blockNumber"), &block) && block >= first &&
	       block <= last;
}

/* A transaction that was reverted has no logs. */
static bool scan_logs(struct provider_call *c, int64_t first, int64_t last, struct err *err)
{
	CLEANUP(json_decref) json_t *logs = NULL;

	if (!rpc(c, "eth_getLogs",
		 json_pack("[{sssssss[sss]}]", "fromBlock", quantity(c, first), "toBlock",
			   quantity(c, last), "address", doc_string(c->payment, "token"), "topics",
			   TRANSFER_TOPIC, topic_of(c, "from"), topic_of(c, "to")),
		 &logs, err))
		return false;
	if (!json_is_array(logs))
		return err_set(err, ERR_UNAVAILABLE, "EVM node: eth_getLogs returned no list");
	for (size_t i = 0; i < json_array_size(logs) && c->state != PAYMENT_PAID; i++) {
		const json_t *log = json_array_get(logs, i);

		if (json_is_true(json_object_get(log, "removed")) ||
		    !has_address(c, log, "address", "token") || !has_amount(c, log, "data"))
			continue;
		if (!matches_filter(c, log, first, last))
			return err_set(err, ERR_UNAVAILABLE,
				       "EVM node: eth_getLogs returned a log outside the filter");
		if (!consume(c, log, doc_string(log, "logIndex"), err))
			return false;
	}
	return true;
}

static bool scan_block(struct provider_call *c, int64_t number, struct err *err)
{
	CLEANUP(json_decref) json_t *block = NULL;
	const json_t *list;

	if (!rpc(c, "eth_getBlockByNumber", json_pack("[sb]", quantity(c, number), true), &block,
		 err))
		return false;
	list = json_object_get(block, "transactions");
	if (block && !json_is_null(block) && !json_is_array(list))
		return err_set(err, ERR_UNAVAILABLE,
			       "EVM node: block %" PRId64 " has no list of transactions", number);
	for (size_t i = 0; i < json_array_size(list) && c->state != PAYMENT_PAID; i++) {
		const json_t *tx = json_array_get(list, i);
		CLEANUP(json_decref) json_t *receipt = NULL;

		if (!has_address(c, tx, "from", "from") || !has_address(c, tx, "to", "to") ||
		    !has_amount(c, tx, "value"))
			continue;
		if (!rpc(c, "eth_getTransactionReceipt", json_pack("[s]", doc_string(tx, "hash")),
			 &receipt, err))
			return false;
		if (doc_is(receipt, "status", "0x0")) /* reverted */
			continue;
		if (!doc_is(receipt, "status", "0x1"))
			return err_set(err, ERR_UNAVAILABLE,
				       "EVM node: a receipt has no valid status");
		if (!consume(c, receipt, "native", err))
			return false;
	}
	return true;
}

/* Native transfers have no logs, so whole blocks are read, but only up to shortly after the payer
 * was last seen to send anything.  Lowers *last to the block that it reached. */
static bool scan_native(struct provider_call *c, json_t *scan, int64_t head, int64_t *last,
			struct err *err)
{
	const int64_t first = doc_int(scan, "next");
	int64_t nonce;

	if (!rpc_number(c, "eth_getTransactionCount",
			json_pack("[ss]", doc_string(c->payment, "from"), quantity(c, head)),
			&nonce, err))
		return false;
	if (nonce != doc_int(scan, "nonce")) /* a reorganisation may move it to a later block */
		doc_set_int(scan, "busy_until", head + c->options->settings->evm.confirmations);
	doc_set_int(scan, "nonce", nonce);
	if (doc_int(scan, "busy_until") >= first + FULL_BLOCKS && *last >= first + FULL_BLOCKS)
		*last = first + FULL_BLOCKS - 1;
	for (int64_t n = first;
	     n <= *last && n <= doc_int(scan, "busy_until") && c->state != PAYMENT_PAID; n++)
		if (!scan_block(c, n, err))
			return false;
	return true;
}

/* *current is false if the node is behind. */
static bool read_head(const struct provider_call *c, int64_t *head, bool *current, struct err *err)
{
	CLEANUP(json_decref) json_t *block = NULL;
	__int128 number, time;
	int64_t chain;

	if (!rpc_number(c, "eth_chainId", json_array(), &chain, err) ||
	    !rpc(c, "eth_getBlockByNumber", json_pack("[sb]", "latest", false), &block, err))
		return false;
	if (chain != doc_int(c->payment, "chain"))
		return err_set(err, ERR_INVALID,
			       "billing.evm.url is on chain %" PRId64
			       ", but the invoice is on %" PRId64,
			       chain, doc_int(c->payment, "chain"));
	if (!quantity_parse(doc_text(block, "number"), &number) || number >> 60 ||
	    !quantity_parse(doc_text(block, "timestamp"), &time))
		return err_set(err, ERR_UNAVAILABLE,
			       "EVM node: the latest block has no number or time");
	*head = (int64_t)number;
	*current = time >= clock_wall_us(c->docs->clock) / US_PER_S - LAG_MAX_S;
	return true;
}

/* Scans some of the confirmed blocks, but none after `end`. */
static bool scan_blocks(struct provider_call *c, int64_t head, int64_t end, struct err *err)
{
	json_t *scan = json_object_get(c->payment, "scan");
	const int64_t first = doc_int(scan, "next");
	int64_t last = head - c->options->settings->evm.confirmations + 1;

	last = end = end < last ? end : last;
	if (doc_text(c->payment, "token").len == 0) {
		if (!scan_native(c, scan, head, &last, err))
			return false;
	} else {
		last = last < first + LOG_BLOCKS ? last : first + LOG_BLOCKS - 1;
		if (first <= last && !scan_logs(c, first, last, err))
			return false;
	}
	if (first <= last)
		doc_set_int(scan, "next", last + 1);
	c->more = last < end && c->state != PAYMENT_PAID;
	return true;
}

static bool get_invoice(struct provider_call *c, struct err *err)
{
	bool current = false;
	int64_t head = 0;

	c->state = PAYMENT_UNKNOWN;
	if (!read_head(c, &head, &current, err) || !scan_blocks(c, head, head, err))
		return false;
	if (c->state != PAYMENT_PAID && current && !c->more)
		c->state = PAYMENT_OPEN;
	return true;
}

/* A transfer that was made before the invoice was closed still belongs to it. */
static bool void_invoice(struct provider_call *c, struct err *err)
{
	json_t *scan = json_object_get(c->payment, "scan");
	bool current = false;
	int64_t head = 0;

	c->state = scan ? PAYMENT_UNKNOWN : PAYMENT_VOID;
	if (!scan)
		return true;
	if (!read_head(c, &head, &current, err))
		return false;
	if (current && !json_object_get(scan, "end"))
		doc_set_int(scan, "end", head);
	if (!json_object_get(scan, "end"))
		return true;
	if (!scan_blocks(c, head, doc_int(scan, "end"), err))
		return false;
	if (c->state != PAYMENT_PAID && doc_int(scan, "next") > doc_int(scan, "end"))
		c->state = PAYMENT_VOID;
	return true;
}

const struct provider evm_provider = { create_invoice, get_invoice, void_invoice };
