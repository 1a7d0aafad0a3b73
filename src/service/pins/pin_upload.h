/* pin_upload.h -- what an upload needs besides the verbs: room in the storage quota, and a record of its refusal. */
#pragma once

#include "service/pins/pending_bytes.h"
#include "service/pins/pins.h"

struct upload_claim { /* what it points to outlives it */
	struct pins *pins;
	const struct pins_call *call;
	const struct ulid *replaced; /* may be NULL */
	struct byte_claim bytes;     /* private */
};

/* Opens the claim, behind those of the owner's other uploads on this server.  Close it also after a failure. */
bool upload_claim_open(struct upload_claim *claim, struct slice key, struct err *err) MUST_CHECK;

/* Whether it is open. */
static inline bool upload_claim_is_open(const struct upload_claim *claim)
{
	return claim->bytes.is_open;
}

/* As byte_claim_raise().  It reads the store only if the bytes do not seem to fit. */
bool upload_claim_raise(struct upload_claim *claim, uint64_t bytes, bool is_final,
			struct claim_room *out, struct err *err) MUST_CHECK;

/* As byte_claim_spend(). */
void upload_claim_spend(struct upload_claim *claim, struct ulid pin, uint64_t bytes);

/* It may be closed already, or zeroed. */
void upload_claim_close(struct upload_claim *claim);

/* Stores a request for `cid` that has already ended, because only a record lets the planner remove the pins that a
 * refused upload has made on `nodes` (rule R17).  No guard applies.  The request never has a row, and so no
 * charge, webhook or undo. */
bool pins_discard_upload(struct pins *pins, struct slice owner, struct slice cid,
			 struct slice_list nodes, struct arena *mem, struct err *err) MUST_CHECK;
