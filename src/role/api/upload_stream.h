/* upload_stream.h -- queues an HTTP request for an upload of content/upload.h, and feeds it the body. */
#pragma once

#include "content/upload.h"
#include "role/api/call.h"

/* How an API presents an upload.  Output is appended to `out`. */
struct upload_face {
	void *ctx;
	/* For each entry but the root.  False: refuse the upload as too large.  May be NULL. */
	bool (*entry)(void *ctx, const struct upload_entry *entry, struct buf *out);
	/* As upload_request.pin. */
	bool (*pin)(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err);
	/* One of these is called last. */
	void (*done)(void *ctx, const struct upload_root *roots, size_t n, struct buf *out);
	void (*failed)(void *ctx, enum api_error error, const char *detail, struct buf *out);
	/* Before the body is read.  May be NULL. */
	void (*started)(void *ctx);
	/* Once, if the upload fails or its client leaves after that many bytes.  May be NULL. */
	void (*wasted)(void *ctx, uint64_t bytes);
};

/* Replies with an error, waits for a slot, or starts to consume the body with status 200. */
bool upload_stream(struct call *c, const struct upload_options *options, struct upload_face face,
		   struct err *err) MUST_CHECK;

/* Replies with the settings by which a client can build the DAG of such an upload itself. */
bool upload_reply_settings(struct call *c, const struct upload_options *options,
			   struct err *err) MUST_CHECK;
