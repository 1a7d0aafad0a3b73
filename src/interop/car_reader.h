/*
 * car_reader.h -- reads the roots and block CIDs of a CAR file (version 1 or 2) as it arrives.  It
 * does not verify blocks.  Pure.
 *
 * Format: https://ipld.io/specs/transport/car/
 */
#pragma once

#include "base/buf.h"
#include "model/cid.h"

#define CAR_HEADER_MAX ((size_t)256 << 10)

typedef bool car_cid_fn(void *ctx, const struct cid *cid, struct err *err);

struct car_reader {
	void *ctx;
	car_cid_fn *root, *block;

	/* Private, and zeroed at first. */
	enum { CAR_HEADER, CAR_V2_HEADER, CAR_BLOCKS, CAR_INDEX } state;
	struct buf in;
	uint64_t at;   /* offset of `in` in the file */
	uint64_t skip; /* bytes that need not be read */
	uint64_t end;  /* of the payload of version 2; 0: version 1 */
};

/* Reads the next bytes.  ERR_INVALID for a malformed or truncated file.  Not after a failure. */
bool car_reader_feed(struct car_reader *r, struct slice bytes, bool last,
		     struct err *err) MUST_CHECK;
void car_reader_free(struct car_reader *r); /* what it holds, not the struct */
