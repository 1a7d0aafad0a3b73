#include "role/api/relay.h"

#define POLL_MS 1000

static struct slots *slots_of(const struct relay *r)
{
	return r->via == VIA_GATEWAY ? r->api->gateway_slots : r->api->download_slots;
}

static int64_t now_us(const struct relay *r)
{
	return clock_mono_us(r->api->options.clock);
}

static void release(void *arg)
{
	struct relay *r = arg;

	slots_resume(slots_of(r), &r->slot, now_us(r)); /* so that nobody evicts it meanwhile */
	r->ops->close(r->ctx);
	slots_release(slots_of(r), &r->slot);
}

static bool next(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct relay *r = arg;
	bool end;

	if (!slots_resume(slots_of(r), &r->slot, now_us(r)))
		return err_set(err, ERR_EXHAUSTED,
			       "the client stalled while others were waiting, and lost its slot");
	if (!r->ops->read(r->ctx, out, &end, err))
		return false;
	metrics_add(r->api->options.metrics, METRIC_CONTENT_BYTES, r->via, 0, out->len);
	slots_idle(slots_of(r), &r->slot, out->len, now_us(r));
	*then = end ? HTTP_NEXT_END : HTTP_NEXT_NOW;
	return true;
}

void relay_stream(struct relay *relay, const uint64_t *length)
{
	static const struct http_stream_ops ops = { next, release };

	relay->streams = true;
	http_response_stream(relay->res, &ops, relay);
	if (length)
		http_response_stream_length(relay->res, *length);
}

static void begin(struct relay *r)
{
	r->ops->begin(r->ctx);
	if (r->streams)
		slots_idle(slots_of(r), &r->slot, 0, now_us(r));
	else
		release(r);
}

static void refuse(struct relay *r, bool own_fault, const char *why)
{
	r->ops->refuse(r->ctx, own_fault, why);
	release(r);
}

static void wake(void *token)
{
	http_token_wake(token);
}

static void resume(void *arg, struct http_request *req, struct http_response *res,
		   enum http_wake why);

static void await_slot(struct relay *r)
{
	slots_watch(slots_of(r), &r->slot, http_response_wait(r->res, POLL_MS, resume, r));
}

static void resume(void *arg, struct http_request *req UNUSED, struct http_response *res,
		   enum http_wake why UNUSED)
{
	struct relay *r = arg;
	void *token;
	const bool held = slots_poll(slots_of(r), &r->slot, now_us(r), &token) == SLOT_HELD;

	if (token)
		http_token_release(token);
	if (http_response_unwanted(res) || r->api->refuses_transfers)
		refuse(r, false, "the server is stopping, or the client has left");
	else if (held)
		begin(r);
	else if (now_us(r) >= r->wait_until)
		refuse(r, false, "too many concurrent downloads: none ended in time");
	else
		await_slot(r);
}

void relay_run(struct relay *relay, struct slice owner)
{
	enum slot_state state;

	relay->slot = (struct slot){ owner, wake, relay->ops->close, relay->ctx };
	relay->wait_until = now_us(relay) + RELAY_WAIT_US;
	state = slots_ask(slots_of(relay), &relay->slot);
	if (relay->api->refuses_transfers)
		refuse(relay, false, "the server is stopping");
	else if (state == SLOT_HELD)
		begin(relay);
	else if (state == SLOT_NONE)
		refuse(relay, true, "too many of your downloads are waiting for their turn");
	else
		await_slot(relay);
}

void relay_count_active(struct api *api)
{
	metrics_set(api->options.metrics, METRIC_CONTENT_ACTIVE, VIA_DOWNLOAD, 0,
		    slots_held(api->download_slots));
	metrics_set(api->options.metrics, METRIC_CONTENT_ACTIVE, VIA_GATEWAY, 0,
		    slots_held(api->gateway_slots));
}
