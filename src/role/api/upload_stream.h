/* upload_stream.h -- feeds the body of an HTTP request to an upload of content/upload.h. */
#pragma once

#include "content/upload.h"
#include "role/api/call.h"

/* How an API presents an upload.  Output is appended to `out`. */
struct upload_face {
	void *ctx;
	/* For each entry but the root.  False: refuse the upload as too large.  May be NULL. */
	bool (*entry)(void *ctx, const struct upload_entry *entry, struct buf *out);
	/* As upload_request.pin. */
	bool (*pin)(struct call *c, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err);
	/* One of these is called last. */
	void (*done)(void *ctx, const struct upload_entry *root, const struct owner_pin *pin,
		     struct buf *out);
	void (*failed)(void *ctx, enum api_error error, const char *detail, struct buf *out);
};

/* Replies with an error, or starts to consume the body with status 200. */
bool upload_stream(struct call *c, const struct upload_options *options, struct upload_face face,
		   struct err *err) MUST_CHECK;
