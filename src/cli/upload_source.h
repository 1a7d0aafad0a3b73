/* upload_source.h -- the body of an upload, piece by piece. */
#pragma once

#include "base/buf.h"
#include "base/err.h"

#define SOURCE_PIECE_BYTES ((size_t)256 << 10)

struct upload_source {
	const char *content_type;
	int64_t length; /* -1: unknown */
	bool one_time;  /* it cannot be read again */
	void *ctx;
	/* Returns to the start, and closes any open file. */
	void (*rewind)(void *ctx);
	/* Puts the next bytes into the empty `out`, and none at the end. */
	bool (*next)(void *ctx, struct buf *out, struct err *err);
};
