#include "records/transfer_record.h"

#include "billing/money_fields.h"

#define RECORD struct transfer_claim
const struct field evm_transfer_fields[] = {
	FIELD("invoice", field_text, invoice,
	      "The id of the invoice that it paid; absent if it was dismissed."),
	FIELD("fit", field_int, fit, "Why, as an `enum transfer_fit`.", .flags = FIELD_ALWAYS,
	      .max = FIT_NAMED),
	FIELD("owner", field_text, owner, "The owner of that invoice."),
	{ NULL },
};
#undef RECORD

#define RECORD struct unmatched_transfer
const struct field unmatched_transfer_fields[] = {
	FIELD("chain", field_int, transfer.chain, "The chain id."),
	FIELD("block", field_int, transfer.block, "The number of its block."),
	FIELD("time", field_time, transfer.at_us, "The time of that block, in RFC 3339."),
	FIELD("from", field_text, transfer.from, "The sender."),
	FIELD("to", field_text, transfer.to, "The recipient."),
	FIELD("token", field_text, transfer.token, "The contract; absent for the native coin."),
	FIELD("transaction", field_text, transfer.hash, "The transaction hash."),
	FIELD("index", field_text, transfer.index, "The log index, or `native`.",
	      .flags = FIELD_PRIVATE),
	FIELD("units", field_amount, transfer.units, "The amount in the token's smallest unit.",
	      .flags = FIELD_PRIVATE | FIELD_REQUIRED),
	FIELD("places", field_int, transfer.places, "The decimal places of the token.",
	      .flags = FIELD_PRIVATE, .max = 30),
	FIELD("currency", field_text, currency, "The token's code in `billing.evm.tokens`."),
	FIELD("reason", field_text, reason, "Why it was not booked."),
	{ NULL },
};
#undef RECORD
