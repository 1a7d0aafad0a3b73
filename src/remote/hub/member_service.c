/* The gRPC service Members: what a server receives from the others. */
#include <inttypes.h>
#include <openssl/crypto.h>

#include "base/log.h"
#include "bus/bus_json.h"
#include "bus/local/bus_local.h"
#include "remote/hub/routing.h"

static bool check_protocol(struct grpc_call *call)
{
	const struct slice *header = http_header_get(call->req, MEMBER_HEADER);
	const uint32_t protocol = header ? protocol_number_parse(*header, call->mem) : 0;

	if (protocol == PINFOLD_PROTOCOL)
		return true;
	return grpc_fail(call, GRPC_UNAVAILABLE,
			 arena_printf(call->mem,
				      "the calling server speaks protocol %" PRIu32
				      " and the other one protocol %d; run the same release of "
				      "Pinfold on all servers",
				      protocol, PINFOLD_PROTOCOL));
}

static bool admit(struct grpc_call *call, struct err *err UNUSED)
{
	const struct slice *header = http_header_get(call->req, "authorization");
	const struct hub *hub = call->ctx;
	const size_t skip = strlen("Bearer ");
	const char *why = "the caller is not a server of this cluster";

	if (header && header->len == skip + SECRET_LEN &&
	    CRYPTO_memcmp(header->ptr + skip, hub->secret, SECRET_LEN) == 0) {
		/* It carries the answers that running uploads need. */
		http_response_keep_connection(call->res);
		return check_protocol(call);
	}
	hub_audit_refusal(call, NULL, why);
	return grpc_fail(call, GRPC_UNAUTHENTICATED, why);
}

/* One for a shard is not sent on, so that different views cannot make it circle. */
static void take_message(struct hub *hub, const PbItem *item, struct arena *mem)
{
	struct bus_msg msg;
	struct err err;

	if (!bus_json_read(grpc_slice(item->message), mem, &msg, &err)) {
		log_err(LOG_WARN, &err, "ignoring a message from another server");
	} else if (bus_topic_per_peer(msg.topic)) {
		fleet_send(hub->fleet, fleet_route_of_peer(hub->fleet, msg.peer_no).worker, item);
	} else {
		message_continue_trace(&msg, hub->options.tracer);
		bus_local_deliver(hub->options.bus, &msg, 1);
	}
}

static void take_change(struct hub *hub, const PbStatusChange *change)
{
	struct pin_event event = { .owner = slice_str(change->owner),
				   .cid = grpc_slice(change->cid),
				   .cid_base = (uint8_t)change->cid_base,
				   .status = (uint8_t)change->status,
				   .removed = change->removed };
	struct err ignored;
	struct cid cid;

	if (change->id.len != sizeof(event.id) || change->status >= STATUS_COUNT ||
	    !owner_valid(event.owner) || !cid_decode(event.cid, &cid, &ignored))
		return;
	memcpy(&event.id, change->id.data, sizeof(event.id));
	events_add(hub->options.events, &event);
	hub->options.changed(hub->options.ctx, event.cid);
}

static void take_phase(struct hub *hub, const PbItem *item, uint64_t sender_bit)
{
	const bool stops = item->kind_case == ITEM_KIND(STOPPING);

	hub->greeted |= sender_bit;
	if (stops && item->stopping)
		hub->uploading |= sender_bit;
	else
		hub->uploading &= ~sender_bit;
	if (stops)
		hub->stopping |= sender_bit;
	else
		hub->stopping &= ~sender_bit;
}

static void take_backlog(struct hub *hub, const PbBacklog *backlog, unsigned sender,
			 struct arena *mem)
{
	struct slice_list owners = { .at = arena_new_array(mem, struct slice, backlog->n_owners) };

	for (size_t i = 0; i < backlog->n_owners && i < BACKLOG_OWNERS_MAX; i++)
		owners.at[owners.n++] = slice_str(backlog->owners[i]);
	if (hub->options.backlog)
		hub->options.backlog(hub->options.ctx, sender, owners);
}

static void take_item(struct hub *hub, const PbItem *item, unsigned sender, struct arena *mem)
{
	if (item->kind_case == ITEM_KIND(MESSAGE))
		take_message(hub, item, mem);
	else if (item->kind_case == ITEM_KIND(ORDER))
		fleet_send(hub->fleet, item->order->worker, item);
	else if (item->kind_case == ITEM_KIND(ANSWER))
		(void)hub_take_answer(hub, item->answer);
	else if (item->kind_case == ITEM_KIND(STATE))
		fleet_set_state(hub->fleet, item->state);
	else if (item->kind_case == ITEM_KIND(ATTACHMENT) && sender < MEMBERS_MAX)
		(void)fleet_attach(hub->fleet, item->attachment, sender);
	else if (item->kind_case == ITEM_KIND(RESYNC))
		fleet_send(hub->fleet, item->resync, item);
	else if ((item->kind_case == ITEM_KIND(GREETING) ||
		  item->kind_case == ITEM_KIND(STOPPING)) &&
		 sender < MEMBERS_MAX)
		take_phase(hub, item, UINT64_C(1) << sender);
	else if (item->kind_case == ITEM_KIND(CHANGE))
		take_change(hub, item->change);
	else if (item->kind_case == ITEM_KIND(BACKLOG) && sender < MEMBERS_MAX)
		take_backlog(hub, item->backlog, sender, mem);
	else if (item->kind_case == ITEM_KIND(KEYS_CHANGED))
		keys_forget_cached(hub->options.keys);
}

static bool deliver(struct grpc_call *call, struct err *err UNUSED)
{
	const PbBatch *batch = call->request;
	struct hub *hub = call->ctx;

	if (batch->lost) {
		bus_local_lose(hub->options.bus, BUS_PIN_REQUEST, 0);
		fleet_resync(hub->fleet);
		events_gap(hub->options.events);
		keys_forget_cached(hub->options.keys);
		if (batch->sender < MEMBERS_MAX) /* it may have restarted */
			hub_greet(hub, batch->sender);
	}
	for (size_t i = 0; i < batch->n_items; i++)
		take_item(hub, batch->items[i], batch->sender, call->mem);
	return reply_nothing(call);
}

static bool summarize(struct grpc_call *call, struct err *err UNUSED)
{
	PbSummary *summary = PB_NEW(summary, call->mem);
	const struct hub *hub = call->ctx;

	hub->options.summarize(hub->options.ctx, call->request, summary, call->mem);
	return grpc_reply(call, &summary->base);
}

struct grpc_service hub_member_service(struct hub *hub)
{
	static const struct grpc_method methods[] = {
		{ "Deliver", PB_TYPE(batch), deliver, .way = HTTP_RELAY },
		{ "Summarize", PB_TYPE(summary_query), summarize },
	};

	return (struct grpc_service){
		"pinfold.v1.Members", methods, ARRAY_LEN(methods), hub, admit, REQUEST_MAX,
		.while_unready = true
	};
}
