/* evm_node.h -- reads an EVM chain over Ethereum JSON-RPC.  Nothing is signed or sent. */
#pragma once

#include "billing/transfer.h"
#include "role/billing/provider.h"

struct evm_watch { /* transfers of one token to one recipient */
	const char *to, *token;
	int64_t places;
};

struct evm_head {
	int64_t newest, final; /* block numbers */
	bool current;          /* false: the node is behind */
};

struct evm_transfers { /* in call->mem, without their chain */
	struct transfer *at;
	size_t n, room;
};

/* An address with its checksum, or "" if the text is none. */
const char *evm_address(const char *text, struct arena *mem);

/* The code that billing.evm.tokens gives a token, which is "" for the native coin; "" if it has none. */
const char *evm_currency_of(const struct provider_call *call, const char *token);

/* The result of a method without parameters, such as eth_chainId. */
bool evm_number(struct provider_call *call, const char *method, int64_t *out,
		struct err *err) MUST_CHECK;

/* The decimals of a token; "" is the native coin. */
bool evm_places(struct provider_call *call, const char *token, int64_t *out,
		struct err *err) MUST_CHECK;

/* The newest and the last final block.  ERR_INVALID if the node is on another chain. */
bool evm_read_head(struct provider_call *call, int64_t chain, struct evm_head *out,
		   struct err *err) MUST_CHECK;

/* The time of a block; 0 for a Filecoin epoch without one. */
bool evm_block_time(struct provider_call *call, int64_t block, int64_t *at_us,
		    struct err *err) MUST_CHECK;

/* Appends the watched token's transfers in a range of blocks. */
bool evm_read_logs(struct provider_call *call, const struct evm_watch *watch, int64_t first,
		   int64_t last, struct evm_transfers *out, struct err *err) MUST_CHECK;

/* Appends the successful native transfers of one block. */
bool evm_read_block(struct provider_call *call, const struct evm_watch *watch, int64_t block,
		    struct evm_transfers *out, struct err *err) MUST_CHECK;

/* A text that changes when an address receives native coins.  It is "" for a contract, which may pass
 * them on. */
bool evm_account_mark(struct provider_call *call, const char *address, int64_t block,
		      const char **out, struct err *err) MUST_CHECK;
