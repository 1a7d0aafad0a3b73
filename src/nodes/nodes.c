#include "nodes/nodes.h"

#include <assert.h>
#include <stdio.h>

#include "kubo/gateway_call.h"
#include "kubo/probes.h"
#include "model/excerpt.h"
#include "nodes/nodes_ops.h"
#include "service/redundancy.h"

#define SEND_STEP_US US_PER_S

bool nodes_get(struct nodes *nodes, uint32_t peer_no, struct worker_node *out)
{
	return nodes && nodes->ops->get(nodes, peer_no, out);
}

bool nodes_at(struct nodes *nodes, unsigned i, struct worker_node *out)
{
	return nodes && nodes->ops->at(nodes, i, out);
}

bool nodes_progress(struct nodes *nodes, uint32_t peer_no, struct slice cid,
		    struct kubo_progress *out)
{
	return nodes && nodes->ops->progress(nodes, peer_no, cid, out);
}

enum write_fault nodes_write_fault(struct nodes *nodes, const struct peer_row *row)
{
	struct worker_node node;

	if (!peer_cannot_write(row))
		return WRITE_OK;
	return nodes_get(nodes, row->peer_no, &node) && !node.disk_full ? WRITE_FAILS
									: WRITE_DISK_FULL;
}

enum worker_gc nodes_collect(struct nodes *nodes, uint32_t peer_no, bool force)
{
	return nodes ? nodes->ops->collect(nodes, peer_no, force) : WORKER_GC_NO_PEER;
}

bool nodes_verify(struct nodes *nodes, uint32_t peer_no, const struct verify_order *order)
{
	return nodes && nodes->ops->verify(nodes, peer_no, order);
}

void nodes_cancel_calls(struct nodes *nodes)
{
	if (nodes)
		nodes->cancelled = true;
}

struct node_link *nodes_open_link(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				  uint64_t upload_bytes)
{
	struct node_link *link = nodes ? nodes->ops->link(nodes, peer_no, use, upload_bytes) : NULL;

	if (link)
		link->nodes = nodes;
	return link;
}

struct node_link *nodes_link(struct nodes *nodes, uint32_t peer_no, enum node_use use)
{
	return nodes_open_link(nodes, peer_no, use, 0);
}

void node_link_free(struct node_link *link)
{
	if (!link)
		return;
	assert(link->n_calls == 0);
	link->ops->free(link);
}

bool node_link_deliver(struct node_link *link, const struct delivery_news *news, uint64_t *granted,
		       struct err *err)
{
	*granted = 0;
	if (link->ops->deliver(link, news, granted))
		return true;
	return node_link_check(link, err) &&
	       err_set(err, ERR_UNAVAILABLE, "the worker of the node does not answer");
}

void node_link_cancel(struct node_link *link)
{
	link->cancelled = true;
}

bool node_link_check(const struct node_link *link, struct err *err)
{
	if (link->nodes->cancelled)
		return err_set(err, ERR_CANCELED, "the server is stopping");
	if (link->cancelled)
		return err_set(err, ERR_CANCELED, "the call was cancelled");
	return true;
}

const char *node_link_pin_name(const struct node_link *link)
{
	return link->pin_name;
}

bool node_command_serves(const char *command)
{
	static const char *const serving[] = {
		"block/get?offline=true&", "block/stat?offline=true&",
		"cat?offline=true&",       "dag/export?offline=true&",
		"dag/get?offline=true&",   "files/stat?offline=true&arg=/ipfs/",
		"ls?offline=true&",
	};

	for (size_t i = 0; i < ARRAY_LEN(serving); i++)
		if (slice_starts_with(slice_str(command), serving[i]))
			return true;
	return gateway_call_is(command);
}

bool node_command_allowed(const char *command)
{
	static const char *const allowed[] = {
		"add?",
		"block/put?pin=false",
		"block/stat?",
		"dag/export?",
		"dag/import?",
		"dag/put?pin=false",
		"dag/stat?",
		"pin/add?",
		"pin/ls?",
		"refs?offline=true&",
		"resolve?",
		"swarm/connect?",
		NODE_STAT_MFS,
		NODE_REMOVE_BLOCK,
		/* to follow and publish names */
		"name/inspect?",
		"name/put?",
		"name/resolve?",
		"routing/get?",
		"swarm/peers?",
	};

	for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
		if (slice_starts_with(slice_str(command), allowed[i]))
			return true;
	return node_command_serves(command) || kubo_is_probe(command);
}

bool node_call_open(struct node_link *link, const struct kubo_request *request,
		    struct node_call **out, struct err *err)
{
	struct node_call *call;

	assert(request->idle_us > 0);
	if (!node_command_allowed(request->command))
		return err_set(err, ERR_INVALID, "a server may not run \"%s\" on a Kubo node",
			       excerpt(slice_str(request->command)).text);
	call = link->ops->open(link, request);
	*call = (struct node_call){ .link = link, .has_body = request->content_type != NULL };
	if (!gateway_call_is(request->command))
		(void)snprintf(call->name, sizeof(call->name), "%.*s",
			       (int)strcspn(request->command, "?"), request->command);
	link->n_calls++;
	*out = call;
	return true;
}

bool node_call_step(struct node_call *call, struct kubo_step *step, struct err *err)
{
	assert(!call->done && !call->failed);
	assert(call->has_body || (step->last && step->body.len == 0));
	step->done = false;
	call->failed = !node_link_check(call->link, err) || !call->link->ops->step(call, step, err);
	call->done = step->done;
	if (call->failed && *call->name)
		exchange_name_refusal(call->name, err);
	return !call->failed;
}

void node_call_free(struct node_call *call)
{
	if (!call)
		return;
	call->link->n_calls--;
	call->link->ops->close(call);
}

bool node_call_send(struct node_call *call, struct slice body, bool last,
		    struct kubo_objects *objects, struct err *err)
{
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { body, last, SEND_STEP_US, &reply };

	while (!call->done && (last || step.body.len > 0)) {
		bool ok = node_call_step(call, &step, err);
		struct err bad_reply;

		/* The objects that came before a failure count, and the failure is the error. */
		if (!kubo_objects_feed(objects, buf_slice(&reply), step.done,
				       ok ? err : &bad_reply) ||
		    !ok)
			return false;
		reply.len = 0;
	}
	return true;
}

bool node_ask(struct node_link *link, const char *command, int64_t idle_us, kubo_object_fn *each,
	      void *ctx, struct err *err)
{
	CLEANUP(node_call_free) struct node_call *call = NULL;
	struct kubo_objects objects = { each, ctx };
	bool ok = node_call_open(link, &(struct kubo_request){ command, NULL, idle_us }, &call,
				 err) &&
		  node_call_send(call, SLICE_LIT(""), true, &objects, err);

	kubo_objects_free(&objects);
	return ok;
}
