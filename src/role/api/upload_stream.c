#include "role/api/upload_stream.h"

#include <stdlib.h>

struct stream {
	struct call *c;
	struct span_ref span;
	struct upload_face face;
	struct upload *upload;
	struct buf *out; /* of the running chunk() */
};

static bool take_entry(void *ctx, const struct upload_entry *entry)
{
	struct stream *s = ctx;

	return !s->face.entry || s->face.entry(s->face.ctx, entry, s->out);
}

/* An upload can outlast the caller's credential. */
static bool store_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		      struct pins_result *result, struct err *err)
{
	struct stream *s = ctx;

	return (!call->dry_run || call_goes_on(s->c, err)) &&
	       s->face.pin(s->c, call, ask, result, err);
}

static enum api_error error_of(const struct upload_status *status)
{
	return status->state == UPLOAD_TOO_LARGE ? API_TOO_LARGE
	       : status->state == UPLOAD_NO_NODE ? API_UNAVAILABLE
						 : api_error_outcome(status->result.outcome);
}

static void fail(struct stream *s, enum api_error error, const char *detail)
{
	s->c->res->ends_early = true;
	call_audit_stream_end(s->c, api_error_code(error));
	s->face.failed(s->face.ctx, error, detail, s->out);
}

static bool chunk(void *arg, struct slice bytes, bool last, struct buf *out, struct err *err UNUSED)
{
	struct stream *s = arg;
	const struct upload_status *status = upload_status(s->upload);
	struct err fault = { 0 };
	SPAN_REF_SCOPE(s->span);

	s->out = out;
	if (!upload_write(s->upload, bytes, last, &fault)) {
		enum api_error error = api_error_fault(fault.code);

		if (error != API_INVALID)
			log_err(LOG_WARN, &fault, "upload failed");
		fail(s, error, api_error_detail(error, &fault));
	} else if (status->state == UPLOAD_DONE) {
		s->face.done(s->face.ctx, &status->root, status->result.pin, out);
	} else if (status->state != UPLOAD_RUNNING) {
		fail(s, error_of(status), status->result.why);
	}
	return true;
}

static void close_stream(void *arg)
{
	call_audit_stream_end(((struct stream *)arg)->c, "client_left");
	upload_close(((struct stream *)arg)->upload);
}

/* Empty if the request has no such header. */
static const char *header_text(const struct call *c, const char *name)
{
	const struct slice *value = http_header_get(c->req, name);

	return value ? (const char *)arena_copy(c->mem, *value).ptr : "";
}

bool upload_stream(struct call *c, const struct upload_options *options, struct upload_face face,
		   struct err *err)
{
	static const struct http_consume_ops ops = { .chunk = chunk, .close = close_stream };
	static const char multipart[] = "multipart/form-data";
	struct stream *s = arena_new_of(c->mem, struct stream);
	const struct upload_request request = {
		.pins = c->api->options.pins,
		.pool = c->api->node_pool,
		.max_bytes = c->api->options.max_upload,
		.call = call_pins(c),
		.options = *options,
		.content_type = header_text(c, "Content-Type"),
		.announced_bytes = strtoull(header_text(c, "Content-Length"), NULL, 10),
		.ctx = s,
		.entry = take_entry,
		.pin = store_pin,
	};
	const struct upload_status *status;

	*s = (struct stream){ .c = c, .span = span_current(), .face = face };
	if (strncasecmp(request.content_type, multipart, strlen(multipart)) != 0)
		return reply_error(c, API_MEDIA_TYPE, "Content-Type must be multipart/form-data");
	if (!upload_open(&request, c->mem, &s->upload, err))
		return false;
	status = upload_status(s->upload);
	if (status->state != UPLOAD_RUNNING) {
		reply_error(c, error_of(status), status->result.why);
		upload_close(s->upload);
		return true;
	}
	c->res->status = 200;
	c->res->content_type = "application/json";
	http_response_consume(c->res, &ops, s);
	return true;
}
