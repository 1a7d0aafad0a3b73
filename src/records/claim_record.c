#include "records/claim_record.h"

#define RECORD struct claim_token
static const struct field token_fields[] = {
	FIELD("counter", field_int, counter, "It rises with each token that reaches the node.",
	      .max = CLAIM_COUNTER_MAX),
	FIELD("random", field_int, random, "A random number.", .max = INT64_MAX),
	FIELD("interval", field_int, interval_us,
	      "After how many microseconds its writer replaces it; absent after a clean stop.",
	      .max = CLAIM_INTERVAL_MAX_US),
	{ NULL },
};
#undef RECORD

#define RECORD struct claim_record
const struct field claim_record_fields[] = {
	FIELD("epoch", field_int, epoch, "The store's epoch when it last held the node."),
	FIELD("seen", field_object, seen,
	      "The newest token that is known to have been on the node.", .fields = token_fields),
	FIELD("issued", field_inline_list, issued.at,
	      "The newest tokens that the store has issued.", .flags = FIELD_REPLACED,
	      FIELD_ITEMS(issued.n, struct claim_token, field_object, .fields = token_fields)),
	{ NULL },
};
#undef RECORD
