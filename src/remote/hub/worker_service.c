/* The gRPC service Workers: authentication, and the exchange of items.  worker_calls.c has the rest. */
#include <openssl/sha.h>
#include <stdlib.h>

#include "bus/bus_json.h"
#include "remote/hub/routing.h"

#define NODES_MAX 10000 /* of one worker */

bool reply_nothing(struct grpc_call *call)
{
	return grpc_reply(call, PB_NEW(nothing, call->mem));
}

bool reply_number(struct grpc_call *call, uint64_t number)
{
	PbNumber *reply = PB_NEW(number, call->mem);

	reply->number = number;
	return grpc_reply(call, &reply->base);
}

/* ---- who calls ---- */

static bool hello(struct grpc_call *call, struct err *err UNUSED)
{
	const struct hub_options *o = &((struct hub *)call->ctx)->options;
	PbWelcome *welcome = PB_NEW(welcome, call->mem);

	welcome->store_id = grpc_cstr(store_id(o->store));
	welcome->shard_key = grpc_bytes(SLICE_OF(store_cluster_key(o->store), SIPHASH_KEY_LEN));
	welcome->time = clock_wall_us(o->clock);
	return grpc_reply(call, &welcome->base);
}

/* A worker's id includes its credential, so that no other caller can poll for it. */
static bool admit(struct grpc_call *call, struct err *err)
{
	struct worker_caller *caller = arena_new_of(call->mem, struct worker_caller);
	const struct slice *header = http_header_get(call->req, WORKER_HEADER);
	struct slice started = header ? *header : SLICE_LIT(""), name;
	const struct hub *hub = call->ctx;
	uint8_t digest[SHA256_DIGEST_LENGTH];

	call->caller = caller;
	if (!worker_authenticate(call, caller, err))
		return false;
	if (!caller->credential || call->method->handler == hello)
		return true;
	if (!slice_eq_str(slice_cut(&started, ':'), store_id(hub->options.store)))
		return err_set(err, ERR_DENIED,
			       "this server belongs to a different Pinfold installation (store id) "
			       "than the one that the worker first connected to");
	caller->started = strtoll(grpc_text(started, call->mem), NULL, 10);
	name = slice_str(
		arena_printf(call->mem, "%lld %s", (long long)caller->started, caller->credential));
	memcpy(&caller->id, SHA256(name.ptr, name.len, digest), sizeof(caller->id));
	return true;
}

static bool check_binding(struct grpc_call *call, uint32_t peer_no, struct err *err)
{
	const struct worker_caller *caller = call->caller;

	return binding_check(((struct hub *)call->ctx)->bindings, peer_no, caller->credential, err);
}

bool worker_check_peer(struct grpc_call *call, uint32_t peer_no, struct err *err)
{
	const struct worker_caller *caller = call->caller;
	struct hub *hub = call->ctx;

	return check_binding(call, peer_no, err) &&
	       ((!hub_is_local_peer(hub, peer_no) &&
		 fleet_may_serve(hub->fleet, caller->id, caller->started, peer_no)) ||
		err_set(err, ERR_EXHAUSTED,
			"another worker manages node number %u; this worker waits as a standby",
			peer_no));
}

/* ---- from the worker ---- */

static bool take_message(struct grpc_call *call, struct slice json, struct err *err)
{
	struct hub *hub = call->ctx;
	struct bus_msg msg;

	if (!bus_json_read(json, call->mem, &msg, err))
		return false;
	if (msg.topic != BUS_PIN_STATUS && msg.topic != BUS_PIN_CONFIRM)
		return err_set(err, ERR_DENIED,
			       "the server does not accept %s messages from a worker",
			       bus_topic_name(msg.topic));
	if (!check_binding(call, msg.topic == BUS_PIN_STATUS ? msg.peer_no : msg.confirm.sender,
			   err) ||
	    (msg.topic == BUS_PIN_STATUS &&
	     !bus_check_report(&msg, clock_wall_us(hub->options.clock), err)))
		return false;
	hub_route(hub, &msg);
	return true;
}

/* A node whose peer is bound to another credential is left out. */
static bool take_state(struct grpc_call *call, const PbItem *item, struct err *err)
{
	const struct worker_caller *caller = call->caller;
	PbWorkerState *state = item->state;
	struct hub *hub = call->ctx;
	size_t kept = 0;

	if (state->n_nodes > NODES_MAX)
		return err_set(err, ERR_INVALID, "a worker has at most %d nodes", NODES_MAX);
	for (size_t i = 0; i < state->n_nodes; i++) {
		if (state->nodes[i]->peer == 0 || check_binding(call, state->nodes[i]->peer, err))
			state->nodes[kept++] = state->nodes[i];
		else if (err->code != ERR_DENIED)
			return false;
	}
	state->n_nodes = kept;
	state->worker = caller->id;
	state->started = caller->started;
	fleet_set_state(hub->fleet, state);
	hub_broadcast(hub, item);
	return true;
}

static bool take_item(struct grpc_call *call, const PbItem *item, struct err *err)
{
	struct hub *hub = call->ctx;

	if (item->kind_case == ITEM_KIND(MESSAGE))
		return take_message(call, grpc_slice(item->message), err);
	if (item->kind_case == ITEM_KIND(STATE))
		return take_state(call, item, err);
	if (item->kind_case != ITEM_KIND(ANSWER))
		return err_set(err, ERR_INVALID,
			       "the worker sent a message of type %d, which only servers may send",
			       item->kind_case);
	item->answer->worker = ((const struct worker_caller *)call->caller)->id;
	if (!hub_take_answer(hub, item->answer) && hub->mesh && item->answer->origin < MEMBERS_MAX)
		mesh_send(hub->mesh, item->answer->origin, item);
	return true;
}

/* A refused item does not hold up the others.  After any other error, the worker sends all again. */
static bool publish(struct grpc_call *call, struct err *err)
{
	const PbBatch *batch = call->request;
	const struct hub *hub = call->ctx;
	struct err refusal = { 0 };
	size_t messages = 0;

	for (size_t i = 0; i < batch->n_items; i++)
		messages += batch->items[i]->kind_case == ITEM_KIND(MESSAGE);
	if (messages > 0 && bus_room(hub->options.bus, BUS_PIN_STATUS, 0) == 0)
		return err_set(err, ERR_EXHAUSTED,
			       "the server is overloaded and cannot queue more status reports from "
			       "workers");
	for (size_t i = 0; i < batch->n_items; i++) {
		if (take_item(call, batch->items[i], err))
			continue;
		if (err->code != ERR_INVALID && err->code != ERR_DENIED)
			return false;
		refusal = *err;
	}
	*err = refusal;
	return refusal.code == ERR_NONE && reply_nothing(call);
}

/* ---- to the worker ---- */

struct poll_wait {
	struct grpc_call *call;
	struct http_token *token;
};

static void resume_poll(void *arg, struct http_request *req UNUSED,
			struct http_response *res UNUSED, enum http_wake why)
{
	const struct poll_wait *wait = arg;
	struct grpc_call *call = wait->call;
	uint64_t worker = ((const struct worker_caller *)call->caller)->id;
	struct fleet *fleet = ((struct hub *)call->ctx)->fleet;
	PbBatch *batch;

	fleet_end_wait(fleet, worker, wait->token);
	batch = why == HTTP_GONE ? NULL : fleet_take(fleet, worker, call->mem);
	grpc_reply(call, batch ? &batch->base : PB_NEW(batch, call->mem));
}

static bool poll_items(struct grpc_call *call, struct err *err UNUSED)
{
	PbAttachment *attachment = PB_NEW(attachment, call->mem);
	struct poll_wait *wait = arena_new_of(call->mem, struct poll_wait);
	struct hub *hub = call->ctx;
	PbBatch *batch;

	attachment->worker = ((const struct worker_caller *)call->caller)->id;
	attachment->poll = ((const PbNumber *)call->request)->number;
	if (fleet_attach(hub->fleet, attachment->worker, attachment->poll, FLEET_HERE))
		hub_broadcast(hub, ITEM(ATTACHMENT, attachment, attachment));
	batch = fleet_take(hub->fleet, attachment->worker, call->mem);
	if (batch)
		return grpc_reply(call, &batch->base);
	wait->call = call;
	wait->token = http_response_wait(call->res, POLL_WAIT_US / US_PER_MS, resume_poll, wait);
	fleet_wait(hub->fleet, attachment->worker, wait->token);
	return true;
}

struct grpc_service hub_worker_service(struct hub *hub)
{
	static const struct grpc_method methods[] = {
		{ "Poll", PB_TYPE(number), poll_items },
		{ "Publish", PB_TYPE(batch), publish },
		{ "Hello", PB_TYPE(nothing), hello },
		{ "Join", PB_TYPE(name), call_join },
		{ "Introduce", PB_TYPE(introduction), call_introduce },
		{ "Report", PB_TYPE(node_report), call_report },
		{ "Sync", PB_TYPE(peer_query), call_sync },
		{ "GetAssignment", PB_TYPE(peer_query), call_assignment },
		{ "ListHoldings", PB_TYPE(peer_query), call_holdings },
		{ "ListNeighbours", PB_TYPE(peer_query), call_neighbours },
		{ "GetOwnerLimit", PB_TYPE(name), call_owner_limit },
		{ "CheckDenied", PB_TYPE(pin_query), call_denied },
		{ "GetDenyChanges", PB_TYPE(nothing), call_deny_changes },
		{ "OwnsPin", PB_TYPE(pin_query), call_owns_pin },
		{ "CheckUnpins", PB_TYPE(unpin_checks), call_check_unpins },
	};

	return (struct grpc_service){
		"pinfold.v1.Workers", methods,           ARRAY_LEN(methods), hub, admit,
		REQUEST_MAX,          worker_call_failed
	};
}
