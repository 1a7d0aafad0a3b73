/* transfer_record.h -- what is stored about a transfer on an EVM chain.  Pure.  Texts are never NULL. */
#pragma once

#include "billing/transfer.h"
#include "json/field_table.h"

struct transfer_claim {      /* the decision about a transfer, which is final */
	const char *invoice; /* its id; "": the operator has dismissed the transfer */
	enum transfer_fit fit;
	const char *owner; /* of that invoice; "" in the claims of earlier releases */
};

struct unmatched_transfer {
	struct transfer transfer;
	const char *currency; /* "": its token is not configured */
	const char *reason;   /* why it was not booked, for the operator */
	bool is_dust;         /* not stored: its scope says so */
};

/* The stored fields of both. */
extern const struct field evm_transfer_fields[], unmatched_transfer_fields[];
