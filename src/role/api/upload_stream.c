#include "role/api/upload_stream.h"

#include <stdlib.h>

#include "kubo/import_build.h"
#include "role/api/slot_wait.h"
#include "role/api/transfer_watch.h"

#define SHORT_BYTES (((uint64_t)1 << 20) + 4096) /* 1 MiB in a form */

struct stream {
	struct call *c;
	struct span_ref span;
	struct upload_face face;
	struct upload *upload;
	struct slot_wait wait;
	struct transfer_watch watch;
	struct buf *out;          /* of the running chunk() */
	uint64_t unsettled_bytes; /* of the body; 0 once the outcome is known */
};

static bool take_entry(void *ctx, const struct upload_entry *entry)
{
	struct stream *s = ctx;

	return !s->face.entry || s->face.entry(s->face.ctx, entry, s->out);
}

static bool store_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		      struct pins_result *result, struct err *err)
{
	struct stream *s = ctx;

	return s->face.pin(s->face.ctx, call, ask, result, err);
}

/* Of a refused upload. */
static enum api_error error_of(struct call *c, const struct upload_status *status)
{
	if (status->nodes_have_failed)
		availability_fail(&c->counted);
	switch (status->state) {
	case UPLOAD_TOO_LARGE:
		return API_TOO_LARGE;
	case UPLOAD_UNAVAILABLE:
		return API_UNAVAILABLE;
	case UPLOAD_NODE_REFUSED:
		return API_NODE_REFUSED;
	case UPLOAD_NO_NODE:
		return API_NO_NODE;
	case UPLOAD_INCOMPLETE:
		return API_CONFLICT;
	case UPLOAD_PARTLY_DONE:
		return API_INTERNAL;
	case UPLOAD_RUNNING:
	case UPLOAD_DONE:
	case UPLOAD_REFUSED:
		break;
	}
	return api_error_outcome(status->result.outcome);
}

static int64_t now_us(const struct stream *s)
{
	return clock_mono_us(s->c->api->options.clock);
}

static void report_waste(struct stream *s)
{
	if (s->face.wasted && s->unsettled_bytes > 0)
		s->face.wasted(s->face.ctx, s->unsettled_bytes);
	s->unsettled_bytes = 0;
}

static void fail(struct stream *s, enum api_error error, const char *detail)
{
	const char *denied_cid = upload_status(s->upload)->denied_cid;

	s->c->res->ends_early = true;
	report_waste(s);
	if (denied_cid)
		call_audit_failure(s->c, slice_str(denied_cid), api_error_code(error));
	call_audit_stream_end(s->c, api_error_code(error));
	s->face.failed(s->face.ctx, error, detail, s->out);
}

/* Only the check before the pin needs an answer, so an upload outlasts an outage of the store. */
static bool check_caller(struct stream *s, bool last, struct transfer_refusal *out, struct err *err)
{
	if (!last && !transfer_check_is_due(&s->watch))
		return true;
	return transfer_check(&s->watch, out, err) || !last;
}

static bool chunk(void *arg, struct slice bytes, bool last, struct buf *out, struct err *err UNUSED)
{
	struct stream *s = arg;
	const struct upload_status *status = upload_status(s->upload);
	struct transfer_refusal refusal = { 0 };
	struct err fault = { 0 };
	SPAN_REF_SCOPE(s->span);

	s->out = out;
	s->unsettled_bytes += bytes.len;
	if (!slots_resume(s->wait.slots, &s->wait.slot, now_us(s))) {
		fail(s, API_UNAVAILABLE,
		     "the upload stalled while other uploads were waiting, and its slot went to "
		     "another owner; upload again");
	} else if (!check_caller(s, last, &refusal, &fault) ||
		   (!refusal.why && !upload_write(s->upload, bytes, last, &fault))) {
		enum api_error error = api_error_fault(fault.code);

		if (error != API_INVALID)
			log_err(LOG_WARN, &fault, "upload failed");
		availability_fault(&s->c->counted, &fault);
		fail(s, error, api_error_detail(error, &fault));
	} else if (refusal.why) {
		fail(s, refusal.error, refusal.why);
	} else if (status->state == UPLOAD_DONE) {
		call_audit_stream_end(s->c, "ok"); /* only-hash has made no pin to record */
		s->unsettled_bytes = 0;
		s->face.done(s->face.ctx, status->roots, status->n_roots, out);
	} else if (status->state != UPLOAD_RUNNING) {
		fail(s, error_of(s->c, status), status->result.why);
	} else {
		slots_idle(s->wait.slots, &s->wait.slot, bytes.len, now_us(s));
	}
	return true;
}

static void release(struct stream *s)
{
	/* No other thread may evict it meanwhile. */
	slots_resume(s->wait.slots, &s->wait.slot, now_us(s));
	upload_close(s->upload);
	slots_release(s->wait.slots, &s->wait.slot);
}

static void close_stream(void *arg)
{
	call_audit_stream_end(((struct stream *)arg)->c, "client_left");
	report_waste(arg);
	release(arg);
}

/* ---- before the body -------------------------------------------------------------------- */

static void evict(void *arg)
{
	upload_close(((struct stream *)arg)->upload);
}

static bool turn_away(struct stream *s, enum api_error error, const char *detail)
{
	reply_error(s->c, error, detail);
	release(s);
	return true;
}

/* True if it has replied, because the upload was refused. */
static bool reply_if_refused(struct stream *s)
{
	const struct upload_status *status = upload_status(s->upload);

	return status->state != UPLOAD_RUNNING &&
	       turn_away(s, error_of(s->c, status), status->result.why);
}

static bool begin(struct stream *s, struct err *err)
{
	static const struct http_consume_ops ops = { .chunk = chunk, .close = close_stream };

	if (!upload_start(s->upload, err))
		return false;
	if (reply_if_refused(s))
		return true;
	s->c->res->status = 200;
	s->c->res->content_type = "application/json";
	if (s->face.started)
		s->face.started(s->face.ctx);
	http_response_consume(s->c->res, &ops, s);
	slots_idle(s->wait.slots, &s->wait.slot, 0, now_us(s));
	return true;
}

/* True if it has replied or begun the upload.  A check from before a wait is out of date. */
static bool begin_with_slot(struct stream *s, struct err *err)
{
	if (s->wait.queued && !upload_check(s->upload, err))
		return false;
	return reply_if_refused(s) || begin(s, err);
}

static void wait_done(void *arg, enum slot_wait_result result)
{
	struct stream *s = arg;
	struct err err = { 0 };
	SPAN_REF_SCOPE(s->span);

	if (result == SLOT_WAIT_QUEUE_FULL) {
		turn_away(s, API_UNAVAILABLE,
			  "too many uploads of this owner are waiting (upload.max_queued)");
	} else if (result == SLOT_WAIT_TIMED_OUT) {
		turn_away(s, API_UNAVAILABLE,
			  "too many concurrent uploads: none ended in time (upload.queue_timeout)");
	} else if (result != SLOT_WAIT_HELD) {
		turn_away(s, API_UNAVAILABLE, SLOT_WAIT_CANCELLED_TEXT);
	} else if (!begin_with_slot(s, &err)) {
		reply_fault(s->c, &err);
		release(s);
	}
}

/* Empty if the request has no such header. */
static const char *header_text(const struct call *c, const char *name)
{
	const struct slice *value = http_header_get(c->req, name);

	return value ? (const char *)arena_copy(c->mem, *value).ptr : "";
}

static struct upload_request request_of(struct call *c, const struct upload_options *options)
{
	struct pins_call call = call_pins(c);

	call.leaving = options->leaving;
	return (struct upload_request){
		.pins = c->api->options.pins,
		.pool = c->api->node_pool,
		.shared = c->api->upload_shared,
		.denied_blocks = c->api->options.denied_blocks,
		.max_bytes = c->api->options.max_upload,
		.keep_free_bytes = c->api->options.keep_free_bytes,
		.call = call,
		.options = *options,
		.content_type = header_text(c, "Content-Type"),
		.announced_bytes = strtoull(header_text(c, "Content-Length"), NULL, 10),
		.entry = take_entry,
		.pin = store_pin,
	};
}

bool upload_reply_settings(struct call *c, const struct upload_options *options, struct err *err)
{
	const struct upload_request request = request_of(c, options);
	struct upload *upload = upload_new(&request, c->mem);
	const struct upload_status *status = upload_status(upload);
	struct build_options build;
	bool applies = false, ok = upload_check(upload, err);

	if (ok && status->state == UPLOAD_RUNNING)
		ok = upload_build_options(upload, &build, &applies, err);
	if (ok && status->state == UPLOAD_RUNNING) {
		json_t *reply = json_pack("{so*}", "import",
					  applies ? import_build_settings(&build) : NULL);
		const size_t len = json_dumpb(reply, NULL, 0, JSON_COMPACT);

		c->res->body.len += json_dumpb(reply, (char *)buf_reserve(&c->res->body, len), len,
					       JSON_COMPACT);
		json_decref(reply);
		reply_json(c, 200);
	} else if (ok) {
		reply_error(c, error_of(c, status), status->result.why);
	}
	upload_close(upload);
	return ok;
}

bool upload_stream(struct call *c, const struct upload_options *options, struct upload_face face,
		   struct err *err)
{
	struct stream *s = arena_new_of(c->mem, struct stream);
	struct upload_request request = request_of(c, options);

	request.ctx = s;
	if (!media_type_is(slice_str(request.content_type), "multipart/form-data") &&
	    (!options->car || options->verbatim))
		return reply_error(c, API_MEDIA_TYPE, "Content-Type must be multipart/form-data");
	*s = (struct stream){
		.c = c, .span = span_current(), .face = face, .upload = upload_new(&request, c->mem)
	};
	s->watch = transfer_watch(c);
	s->wait = (struct slot_wait){
		.slots = node_pool_uploads(c->api->node_pool),
		.slot = { .owner = c->owner,
			  .is_short = request.announced_bytes > 0 &&
				      request.announced_bytes <= SHORT_BYTES,
			  .evict = evict,
			  .ctx = s },
		.res = c->res,
		.clock = c->api->options.clock,
		.stopping = &c->api->refuses_transfers,
		.done = wait_done,
	};
	if (!upload_check(s->upload, err)) {
		release(s);
		return false;
	}
	if (!reply_if_refused(s))
		slot_wait_start(&s->wait, c->api->options.upload_wait_us);
	return true;
}
