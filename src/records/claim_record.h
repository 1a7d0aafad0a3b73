/* claim_record.h -- what a store remembers of its claim on one node.  Pure. */
#pragma once

#include "model/claim_token.h"
#include "json/field_table.h"

struct claim_record {
	uint64_t epoch; /* of the store, when it last held the node */
	struct claim_token
		seen; /* the newest token that is known to have been on the node; zero: none */
	struct claim_tokens issued; /* the newest ones, each stored before it went to the node */
};

/* The stored fields. */
extern const struct field claim_record_fields[];
