#include "role/api/relay.h"

#include "base/alloc.h"
#include "net/receipt.h"

static int64_t now_us(const struct relay *r)
{
	return clock_mono_us(r->api->options.clock);
}

static void release(void *arg)
{
	struct relay *r = arg;

	slots_resume(r->wait.slots, &r->wait.slot,
		     now_us(r)); /* so that nobody evicts it meanwhile */
	r->ops->close(r->ctx);
	slots_release(r->wait.slots, &r->wait.slot);
}

/* Bytes count at once, so that a cap can cut a reply.  Those that never leave the machine are taken back. */
struct relay_charge {
	struct http_receipt receipt;
	struct traffic_meter *meter;
	enum traffic_kind kind;
	uint64_t counted;

	/* The last of those bytes that share a payer and a day. */
	uint64_t last_bytes;
	int64_t day;
	char payer[OWNER_MAX + 1];
};

static void end_charge(struct http_receipt *receipt, uint64_t sent)
{
	struct relay_charge *c = CONTAINER_OF(receipt, struct relay_charge, receipt);
	const uint64_t unsent = c->counted > sent ? c->counted - sent : 0;

	traffic_meter_take_back(c->meter, slice_str(c->payer), c->kind, c->day,
				unsent < c->last_bytes ? unsent : c->last_bytes);
	xfree(c);
}

void relay_count(struct relay *relay, size_t bytes)
{
	const struct api_options *o = &relay->api->options;
	const int64_t day = traffic_meter_count(o->traffic, relay->payer, relay->traffic, bytes);
	struct relay_charge *c = relay->charge;

	metrics_add(o->metrics, METRIC_CONTENT_BYTES, relay->via, 0, bytes);
	if (!c) {
		c = relay->charge = xmalloc(sizeof(*c));
		*c = (struct relay_charge){ .receipt.end = end_charge,
					    .meter = o->traffic,
					    .kind = relay->traffic };
		http_response_receipt(relay->res, &c->receipt);
	}
	if (day != c->day || !slice_eq_str(relay->payer, c->payer)) {
		(void)snprintf(c->payer, sizeof(c->payer), "%.*s", SLICE_FMT(relay->payer));
		c->day = day;
		c->last_bytes = 0;
	}
	c->counted += bytes;
	c->last_bytes += bytes;
}

static bool next(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct relay *r = arg;
	bool end;

	if (!slots_resume(r->wait.slots, &r->wait.slot, now_us(r)))
		return err_set(err, ERR_EXHAUSTED,
			       "the client stalled while others were waiting, and lost its slot");
	if (!r->ops->read(r->ctx, out, &end, err))
		return false;
	relay_count(r, out->len);
	slots_idle(r->wait.slots, &r->wait.slot, out->len, now_us(r));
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
		slots_idle(r->wait.slots, &r->wait.slot, 0, now_us(r));
	else
		release(r);
}

static void refuse(struct relay *r, bool own_fault, const char *why)
{
	r->ops->refuse(r->ctx, own_fault, why);
	release(r);
}

static void wait_done(void *arg, enum slot_wait_result result)
{
	struct relay *r = arg;

	if (result == SLOT_WAIT_HELD)
		begin(r);
	else if (result == SLOT_WAIT_QUEUE_FULL)
		refuse(r, true, "too many of your downloads are waiting for their turn");
	else if (result == SLOT_WAIT_TIMED_OUT)
		refuse(r, false, "too many concurrent downloads: none ended in time");
	else
		refuse(r, false, SLOT_WAIT_CANCELLED_TEXT);
}

static void evict(void *arg)
{
	struct relay *r = arg;

	r->ops->close(r->ctx);
}

void relay_run(struct relay *relay, struct slice owner)
{
	struct api *api = relay->api;

	relay->wait = (struct slot_wait){
		.slots = relay->via == VIA_GATEWAY ? api->gateway_slots : api->download_slots,
		.slot = { .owner = owner, .evict = evict, .ctx = relay },
		.res = relay->res,
		.clock = api->options.clock,
		.stopping = &api->refuses_transfers,
		.done = wait_done,
	};
	slot_wait_start(&relay->wait, RELAY_WAIT_US);
}

void relay_count_active(struct api *api)
{
	metrics_set(api->options.metrics, METRIC_CONTENT_ACTIVE, VIA_DOWNLOAD, 0,
		    slots_held(api->download_slots));
	metrics_set(api->options.metrics, METRIC_CONTENT_ACTIVE, VIA_GATEWAY, 0,
		    slots_held(api->gateway_slots));
}
