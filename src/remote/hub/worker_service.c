/* The gRPC service Workers: authentication, and the exchange of items.  worker_calls.c has the rest. */
#include <openssl/sha.h>
#include <stdio.h>

#include "base/log.h"
#include "bus/bus_json.h"
#include "remote/hub/routing.h"
#include "role/coordinator/claims.h"
#include "service/recovery.h"

#define NODES_MAX 10000 /* of one worker */

bool reply_nothing(struct grpc_call *call)
{
	return grpc_reply(call, PB_NEW(nothing, call->mem));
}

/* ---- who calls ---- */

static bool hello(struct grpc_call *call, struct err *err UNUSED)
{
	const struct hub_options *o = &((struct hub *)call->ctx)->options;
	PbWelcome *welcome = PB_NEW(welcome, call->mem);

	welcome->store_id = grpc_cstr(store_id(o->store));
	welcome->shard_key = grpc_bytes(SLICE_OF(store_cluster_key(o->store), SIPHASH_KEY_LEN));
	welcome->time = clock_wall_us(o->clock);
	welcome->protocol = PINFOLD_PROTOCOL;
	return grpc_reply(call, &welcome->base);
}

/* A worker's id includes its credential, so that no other caller can poll for it. */
static bool admit(struct grpc_call *call, struct err *err)
{
	struct worker_caller *caller = arena_new_of(call->mem, struct worker_caller);
	const struct slice *text = http_header_get(call->req, WORKER_HEADER);
	const struct worker_header header =
		worker_header_parse(text ? *text : SLICE_LIT(""), call->mem);
	struct slice name;
	const struct hub *hub = call->ctx;
	uint8_t digest[SHA256_DIGEST_LENGTH];

	call->caller = caller;
	if (!worker_authenticate(call, caller, err))
		return false;
	if (!caller->credential)
		return true;
	if (header.protocol != PINFOLD_PROTOCOL)
		return worker_refuse_protocol(call, header.protocol);
	if (call->method->handler == hello)
		return true;
	if (!slice_eq_str(header.store_id, store_id(hub->options.store)))
		return err_set(err, ERR_DENIED,
			       "this server belongs to a different Pinfold installation (store id) "
			       "than the one that the worker first connected to");
	caller->started = header.started;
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

static struct documents documents_of(const struct grpc_call *call)
{
	const struct hub_options *o = &((const struct hub *)call->ctx)->options;

	return (struct documents){ o->store, o->clock };
}

static bool was_restored(struct grpc_call *call, bool *restored, struct err *err)
{
	const struct documents docs = documents_of(call);
	struct holds holds;

	if (!recovery_read(&docs, call->mem, &holds, err))
		return false;
	*restored = holds.epoch > 0;
	return true;
}

static bool authorize(void *ctx, uint32_t peer_no, enum peer_use use, struct err *err)
{
	struct grpc_call *call = ctx;
	const struct worker_caller *caller = call->caller;
	const struct documents docs = documents_of(call);
	struct hub *hub = call->ctx;

	if (use == PEER_USE_JOIN && hub_is_local_peer(hub, peer_no))
		return err_set(
			err, ERR_DENIED,
			"the server itself manages node %u; remove that node from its --kubo "
			"list first",
			peer_no);
	if (use == PEER_USE_JOIN)
		return binding_claim(&docs, peer_no, caller->credential, err);
	if (!check_binding(call, peer_no, err))
		return false;
	return use == PEER_USE_INTRODUCE ||
	       (!hub_is_local_peer(hub, peer_no) &&
		fleet_may_serve(hub->fleet, caller->id, caller->started, peer_no)) ||
	       err_set(err, ERR_EXHAUSTED,
		       "another worker manages node number %u; this worker waits as a standby",
		       peer_no);
}

static bool coordinate(struct grpc_call *call, struct err *err)
{
	struct hub *hub = call->ctx;
	struct worker_call inner = {
		hub->options.cluster, documents_of(call), hub->machine, authorize, call, call->mem,
		call->request
	};

	return worker_method(call->method->name)->handler(&inner, err) &&
	       grpc_reply(call, inner.reply);
}

/* ---- from the worker ---- */

static bool take_message(struct grpc_call *call, struct slice json, struct err *err)
{
	const struct documents docs = documents_of(call);
	struct hub *hub = call->ctx;
	struct bus_msg msg;
	uint32_t sender;

	if (!bus_json_read(json, call->mem, &msg, err))
		return false;
	if (msg.topic != BUS_PIN_STATUS && msg.topic != BUS_PIN_CONFIRM)
		return err_set(err, ERR_DENIED,
			       "the server does not accept %s messages from a worker",
			       bus_topic_name(msg.topic));
	sender = msg.topic == BUS_PIN_STATUS ? msg.peer_no : msg.confirm.sender;
	if (!check_binding(call, sender, err) || !claim_check_message(&docs, &msg, err))
		return false;
	hub_route(hub, &msg);
	return true;
}

/* A number that belongs to another peer id proves a restore. */
static bool check_node(struct grpc_call *call, const PbNodeState *node, struct err *err)
{
	const struct documents docs = documents_of(call);
	bool current = true, restored;

	if (!check_binding(call, node->peer, err) ||
	    (*node->peer_id &&
	     !claim_is_current(docs.store, node->peer, slice_str(node->peer_id), &current, err)))
		return false;
	if (current)
		return true;
	if (!was_restored(call, &restored, err))
		return false;
	if (!restored)
		log_warn("a worker knows number %u as another node, so the store was restored; "
			 "entering restore mode",
			 node->peer);
	return (restored || recovery_mark_restored(&docs, 0, err)) && claim_refuse(node->peer, err);
}

/* A node whose number is outdated, or is bound to another credential, is left out. */
static bool take_state(struct grpc_call *call, const PbItem *item, struct err *err)
{
	const struct worker_caller *caller = call->caller;
	PbWorkerState *state = item->state;
	struct hub *hub = call->ctx;
	size_t kept = 0;

	if (state->n_nodes > NODES_MAX)
		return err_set(err, ERR_INVALID, "a worker has at most %d nodes", NODES_MAX);
	if (pb_trim_state(state) > STATE_BYTES_MAX)
		return err_set(err, ERR_INVALID, "a worker's state may have at most %zu bytes",
			       STATE_BYTES_MAX);
	for (size_t i = 0; i < state->n_nodes; i++) {
		if (state->nodes[i]->peer == 0 || check_node(call, state->nodes[i], err))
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
	const bool is_full = bus_room(hub->options.bus, BUS_PIN_STATUS, 0) == 0;
	struct err refusal = { 0 };
	bool skipped = false;

	for (size_t i = 0; i < batch->n_items; i++) {
		if (is_full && batch->items[i]->kind_case == ITEM_KIND(MESSAGE)) {
			skipped = true;
			continue;
		}
		if (take_item(call, batch->items[i], err))
			continue;
		if (err->code != ERR_INVALID && err->code != ERR_DENIED)
			return false;
		refusal = *err;
	}
	if (skipped)
		return err_set(err, ERR_EXHAUSTED,
			       "the server is overloaded and cannot queue more status reports from "
			       "workers");
	*err = refusal;
	return refusal.code == ERR_NONE && reply_nothing(call);
}

/* ---- to the worker ---- */

struct poll_wait {
	struct grpc_call *call;
	struct http_token *token;
};

/* `batch` may be NULL. */
static bool reply_to_poll(struct grpc_call *call, PbBatch *batch)
{
	if (!batch)
		batch = PB_NEW(batch, call->mem);
	fleet_list_standby(((struct hub *)call->ctx)->fleet,
			   ((const struct worker_caller *)call->caller)->id, batch, call->mem);
	return grpc_reply(call, &batch->base);
}

static void resume_poll(void *arg, struct http_request *req UNUSED,
			struct http_response *res UNUSED, enum http_wake why)
{
	const struct poll_wait *wait = arg;
	struct grpc_call *call = wait->call;
	uint64_t worker = ((const struct worker_caller *)call->caller)->id;
	struct fleet *fleet = ((struct hub *)call->ctx)->fleet;

	fleet_end_wait(fleet, worker, wait->token);
	reply_to_poll(call, why == HTTP_GONE ? NULL : fleet_take(fleet, worker, call->mem));
}

static bool poll_items(struct grpc_call *call, struct err *err UNUSED)
{
	PbAttachment *attachment = PB_NEW(attachment, call->mem);
	struct poll_wait *wait = arena_new_of(call->mem, struct poll_wait);
	struct hub *hub = call->ctx;
	PbBatch *batch;

	attachment->worker = ((const struct worker_caller *)call->caller)->id;
	attachment->poll = ((const PbNumber *)call->request)->number;
	if (fleet_attach(hub->fleet, attachment, FLEET_HERE))
		hub_broadcast(hub, ITEM(ATTACHMENT, attachment, attachment));
	batch = fleet_take(hub->fleet, attachment->worker, call->mem);
	if (batch)
		return reply_to_poll(call, batch);
	wait->call = call;
	wait->token = http_response_wait(call->res, POLL_WAIT_US / US_PER_MS, resume_poll, wait);
	fleet_wait(hub->fleet, attachment->worker, wait->token);
	return true;
}

struct grpc_service hub_worker_service(struct hub *hub)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct grpc_method *next = hub->methods;

	snprintf(hub->machine, sizeof(hub->machine), "%s", machine_id(mem));
	*next++ = (struct grpc_method){ "Poll", PB_TYPE(number), poll_items, .way = HTTP_RELAY };
	*next++ = (struct grpc_method){ "Publish", PB_TYPE(batch), publish, .way = HTTP_RELAY };
	*next++ = (struct grpc_method){ "Hello", PB_TYPE(nothing), hello };
	for (size_t i = 0; i < WORKER_METHODS; i++)
		*next++ = (struct grpc_method){ worker_methods[i].name, worker_methods[i].input,
						coordinate };
	return (struct grpc_service){
		"pinfold.v1.Workers", hub->methods,       ARRAY_LEN(hub->methods), hub, admit,
		REQUEST_MAX,          worker_call_failed, .callers_retry = true
	};
}
