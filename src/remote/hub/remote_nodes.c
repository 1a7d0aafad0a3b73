#include "remote/hub/remote_nodes.h"

#include <stdio.h>

#include "base/alloc.h"
#include "nodes/nodes_ops.h"
#include "remote/hub/orders.h"
#include "remote/hub/routing.h"

/* Small parts of a body are collected, because each order costs a round trip. */
#define FLUSH_BYTES ((size_t)512 << 10)
#define FLUSH_US    US_PER_S

#define HOLD_US  (30 * US_PER_S)
#define RENEW_US (3 * US_PER_S)

struct remote_nodes {
	struct nodes base;
	struct hub *hub;
};

struct remote_link {
	struct node_link base;
	struct hub *hub;
	uint64_t worker;
	uint32_t peer_no;
	uint64_t loan; /* the handle by which the node is held; 0: it is not */
	LIST_ENTRY(remote_link) hold;
	bool is_renewed;
	int64_t renew_at; /* mono; under the hub's lock */
};

struct remote_call {
	struct node_call base;
	struct arena *mem;
	struct kubo_request request;
	uint64_t handle;  /* 0 until the first order */
	struct buf body;  /* taken from the caller and not sent yet */
	int64_t flush_at; /* mono */
	bool sending;     /* the worker still holds a part of the body */
	bool ended;       /* at the worker */
};

static struct remote_link *link_of(struct node_link *link)
{
	return CONTAINER_OF(link, struct remote_link, base);
}

static PbOrder order_on(const struct remote_link *link, Pinfold__V1__Order__Kind kind,
			uint64_t handle)
{
	PbOrder order = hub_order_for(link->hub, kind, link->peer_no);

	order.worker = link->worker;
	order.handle = handle;
	return order;
}

static uint64_t new_handle(struct hub *hub)
{
	return rand_u64(hub->options.rand) | 1;
}

/* If this order is lost, the worker closes the handle after a time without orders. */
static void close_handle(const struct remote_link *link, uint64_t handle)
{
	PbOrder order = order_on(link, ORDER_KIND(CLOSE), handle);

	(void)hub_route_order(link->hub, &order);
}

/* ---- calls ---- */

static struct node_call *open_call(struct node_link *link UNUSED,
				   const struct kubo_request *request)
{
	struct arena *mem = arena_new();
	struct remote_call *call = arena_new_of(mem, struct remote_call);

	call->mem = mem;
	call->request = (struct kubo_request){
		arena_printf(mem, "%s", request->command),
		arena_printf(mem, "%s", request->content_type ? request->content_type : ""),
		request->idle_us,
	};
	return &call->base;
}

static void take_body(struct remote_call *call, struct slice *body)
{
	size_t room = FLUSH_BYTES - call->body.len, n = body->len < room ? body->len : room;

	if (n == 0)
		return;
	buf_add(&call->body, body->ptr, n);
	*body = SLICE_OF(body->ptr + n, body->len - n);
}

static PbOrder next_order(struct remote_call *call, const struct kubo_step *step)
{
	const struct remote_link *link = link_of(call->base.link);
	PbOrder order = order_on(link, ORDER_KIND(CALL), call->handle);

	if (call->handle == 0) {
		order.handle = call->handle = new_handle(link->hub);
		order.command = grpc_cstr(call->request.command);
		order.content_type = grpc_cstr(call->request.content_type);
		order.idle_us = call->request.idle_us;
		order.loan = link->loan;
	}
	if (!call->sending)
		order.body = grpc_bytes(buf_slice(&call->body));
	order.last = step->last && step->body.len == 0 && order.body.len == call->body.len;
	order.wait_ms = (uint32_t)(step->wait_us / US_PER_MS);
	return order;
}

static bool step_call(struct node_call *base, struct kubo_step *step, struct err *err)
{
	struct remote_call *call = CONTAINER_OF(base, struct remote_call, base);
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct hub *hub = link_of(base->link)->hub;
	int64_t now = clock_mono_us(hub->options.clock);
	const PbAnswer *answer;
	PbOrder order;

	take_body(call, &step->body);
	if (!step->last && call->body.len < FLUSH_BYTES && now < call->flush_at)
		return true;
	call->flush_at = now + FLUSH_US;
	mem = arena_new();
	order = next_order(call, step);
	answer = hub_ask_on(hub, &order, base->link, mem);
	if (!answer && !node_link_check(base->link, err))
		return false;
	if (!answer && hub->closed)
		return err_set(err, ERR_CANCELED, "the server is stopping");
	if (!answer)
		return err_set(
			err, ERR_UNAVAILABLE,
			"the `pinfold worker` process that manages this node does not answer");
	call->body.len -= order.body.len;
	call->sending = answer->sending;
	call->ended = answer->done;
	buf_add_slice(step->reply, grpc_slice(answer->lines));
	if (*answer->error) {
		err_set(err, answer->refused ? ERR_INVALID : ERR_UNAVAILABLE, "%s", answer->error);
		return err_because(err, (enum err_cause)answer->cause);
	}
	step->done = answer->done;
	return true;
}

static void close_call(struct node_call *base)
{
	struct remote_call *call = CONTAINER_OF(base, struct remote_call, base);

	if (call->handle != 0 && !call->ended)
		close_handle(link_of(base->link), call->handle);
	buf_free(&call->body);
	arena_free(call->mem);
}

/* ---- links ---- */

static void free_link(struct node_link *base)
{
	struct remote_link *link = link_of(base);

	if (link->is_renewed) {
		pthread_mutex_lock(&link->hub->lock);
		LIST_REMOVE(link, hold);
		pthread_mutex_unlock(&link->hub->lock);
	}
	if (link->loan)
		close_handle(link, link->loan);
	xfree(link);
}

static bool hold(struct remote_link *link, uint64_t upload_bytes)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = order_on(link, ORDER_KIND(LEND), new_handle(link->hub));
	const PbAnswer *answer;

	order.idle_us = HOLD_US;
	order.upload_bytes = upload_bytes;
	answer = hub_ask(link->hub, &order, mem);
	if (!answer || answer->result) /* a worker that is only slow may still hold the node */
		link->loan = order.handle;
	if (!answer || !answer->result)
		return false;
	snprintf(link->base.pin_name, sizeof(link->base.pin_name), "%s", answer->pin_name);
	link->is_renewed = true;
	pthread_mutex_lock(&link->hub->lock);
	link->renew_at = clock_mono_us(link->hub->options.clock) + RENEW_US;
	LIST_INSERT_HEAD(&link->hub->holds, link, hold);
	pthread_mutex_unlock(&link->hub->lock);
	return true;
}

void hub_renew_holds(struct hub *hub)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_mono_us(hub->options.clock);
	struct remote_link *due = NULL;
	size_t n = 0, cap = 0;

	pthread_mutex_lock(&hub->lock);
	for (struct remote_link *link = LIST_FIRST(&hub->holds); link;
	     link = LIST_NEXT(link, hold)) {
		if (now_us < link->renew_at)
			continue;
		link->renew_at = now_us + RENEW_US;
		due = arena_grow(mem, due, n, &cap, sizeof(*due));
		due[n++] = (struct remote_link){ .hub = hub,
						 .worker = link->worker,
						 .peer_no = link->peer_no,
						 .loan = link->loan };
	}
	pthread_mutex_unlock(&hub->lock);
	for (size_t i = 0; i < n; i++) {
		PbOrder order = order_on(&due[i], ORDER_KIND(RENEW), 0);

		order.loan = due[i].loan;
		(void)hub_route_order(hub, &order);
	}
}

static bool deliver(struct node_link *base, const struct delivery_news *news, uint64_t *granted)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct remote_link *link = link_of(base);
	PbOrder order = order_on(link, ORDER_KIND(DELIVER), new_handle(link->hub));
	Pinfold__V1__DeliveryNews sent = PINFOLD__V1__DELIVERY_NEWS__INIT;
	const PbAnswer *answer;

	sent.dag_bytes = news->dag_bytes;
	sent.new_bytes = news->new_bytes;
	sent.asks = news->asks;
	sent.next_bytes = news->next_bytes;
	sent.whole = news->is_whole;
	sent.pause_us = news->pause_us;
	order.cid = grpc_bytes(cid_slice(&news->cid));
	order.news = &sent;
	order.loan = link->loan;
	answer = hub_ask_on(link->hub, &order, base, mem);
	*granted = answer ? answer->granted : 0;
	return answer && !*answer->error;
}

static struct hub *hub_of(struct nodes *nodes)
{
	return CONTAINER_OF(nodes, struct remote_nodes, base)->hub;
}

static struct node_link *open_link(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				   uint64_t upload_bytes)
{
	static const struct node_link_ops ops = { free_link, open_call, step_call, close_call,
						  deliver };
	struct hub *hub = hub_of(nodes);
	uint64_t worker = fleet_route_of_peer(hub->fleet, peer_no).worker;
	struct remote_link *link;

	if (!worker)
		return NULL;
	link = xmalloc(sizeof(*link));
	*link = (struct remote_link){ { &ops }, hub, worker, peer_no };
	if (use != NODE_HOLD || hold(link, upload_bytes))
		return &link->base;
	free_link(&link->base);
	return NULL;
}

/* ---- state and orders ---- */

static bool get(struct nodes *nodes, uint32_t peer_no, struct worker_node *out)
{
	return fleet_node(hub_of(nodes)->fleet, peer_no, out);
}

static bool at(struct nodes *nodes, unsigned i, struct worker_node *out)
{
	bool here;

	return fleet_node_at(hub_of(nodes)->fleet, i, out, &here);
}

static bool progress(struct nodes *nodes, uint32_t peer_no, struct slice cid,
		     struct kubo_progress *out)
{
	return fleet_progress(hub_of(nodes)->fleet, peer_no, cid, out);
}

static enum worker_gc collect(struct nodes *nodes, uint32_t peer_no, bool force)
{
	return hub_order_gc(hub_of(nodes), peer_no, force);
}

static bool verify(struct nodes *nodes, uint32_t peer_no, const struct verify_order *order)
{
	return hub_order_verify(hub_of(nodes), peer_no, order);
}

struct nodes *hub_nodes(struct hub *hub, struct arena *mem)
{
	static const struct nodes_ops ops = { get, at, progress, collect, verify, open_link };
	struct remote_nodes *remote = arena_new_of(mem, struct remote_nodes);

	*remote = (struct remote_nodes){ { &ops }, hub };
	return &remote->base;
}
