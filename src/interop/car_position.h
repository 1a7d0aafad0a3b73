/* car_position.h -- how far a CAR has come, so that another request or node can continue it.  Pure. */
#pragma once

#include "auth/bytes.h"
#include "model/cid.h"

struct car_position { /* zeroed: before the first block */
	uint64_t n_blocks;
	struct digest digest; /* SHA-256 of the previous digest and the newest block's binary CID */
};

/* Counts the next block. */
void car_position_advance(struct car_position *p, const struct cid *cid);

/* Whether both have had the same blocks in the same order. */
static inline bool car_position_eq(const struct car_position *a, const struct car_position *b)
{
	return a->n_blocks == b->n_blocks &&
	       slice_eq(digest_slice(&a->digest), digest_slice(&b->digest));
}

/* The number of blocks, a dot, and the digest in hex. */
const char *car_position_text(const struct car_position *p, struct arena *mem);

/* Reads such a text.  ERR_INVALID. */
bool car_position_parse(struct slice text, struct car_position *out, struct err *err) MUST_CHECK;
