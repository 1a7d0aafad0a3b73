#include "remote/hub/orders.h"

#include "base/wakeup.h"
#include "nodes/nodes_ops.h"
#include "remote/hub/routing.h"

#define ANSWER_US (20 * US_PER_S)   /* beyond the time that the worker may wait */
#define REPEAT_US (2 * US_PER_S)    /* likewise, until an order is sent again */
#define CHECK_US  (100 * US_PER_MS) /* between checks that the worker has not left */

struct open_order {
	LIST_ENTRY(open_order) link;
	PbOrder *order;
	struct wakeup answered;
	struct buf answer; /* packed; under the hub's lock */
	bool has_answer;
	const struct node_link *node; /* may be NULL */
};

bool hub_take_answer(struct hub *hub, const PbAnswer *answer)
{
	struct open_order *open;

	pthread_mutex_lock(&hub->lock);
	open = LIST_FIRST(&hub->open_orders);
	while (open && (open->order->id != answer->id || open->order->worker != answer->worker))
		open = LIST_NEXT(open, link);
	if (open && !open->has_answer) {
		grpc_add_frame(&open->answer, &answer->base);
		open->has_answer = true;
		wakeup_knock(&open->answered);
	}
	pthread_mutex_unlock(&hub->lock);
	return open != NULL;
}

/* A worker that stops sends its last answers, and then a state without nodes. */
static void await_answer(struct hub *hub, struct open_order *open, int64_t until)
{
	int64_t now = clock_mono_us(hub->options.clock);
	int64_t repeat_at = now + open->order->wait_ms * US_PER_MS + REPEAT_US;
	bool answered = false;

	while (!answered && now < until && !hub->closed &&
	       fleet_lists_peer(hub->fleet, open->order->worker, open->order->peer)) {
		if (open->node && node_link_is_cancelled(open->node))
			return;
		if (now >= repeat_at) {
			(void)hub_route_order(hub, open->order);
			repeat_at = now + REPEAT_US;
		}
		wakeup_wait(&open->answered, now + CHECK_US < until ? now + CHECK_US : until);
		pthread_mutex_lock(&hub->lock);
		answered = open->has_answer;
		pthread_mutex_unlock(&hub->lock);
		now = clock_mono_us(hub->options.clock);
	}
}

const PbAnswer *hub_ask(struct hub *hub, PbOrder *order, struct arena *mem)
{
	return hub_ask_on(hub, order, NULL, mem);
}

const PbAnswer *hub_ask_on(struct hub *hub, PbOrder *order, const struct node_link *node,
			   struct arena *mem)
{
	int64_t until = clock_mono_us(hub->options.clock) + order->wait_ms * US_PER_MS + ANSWER_US;
	struct open_order open = { .order = order, .node = node };
	const PbAnswer *answer = NULL;
	struct slice rest, bytes;

	order->id = rand_u64(hub->options.rand);
	order->origin = hub->self;
	wakeup_init(&open.answered);
	pthread_mutex_lock(&hub->lock);
	LIST_INSERT_HEAD(&hub->open_orders, &open, link);
	pthread_mutex_unlock(&hub->lock);
	if (hub_route_order(hub, order))
		await_answer(hub, &open, until);
	pthread_mutex_lock(&hub->lock);
	LIST_REMOVE(&open, link);
	pthread_mutex_unlock(&hub->lock);
	rest = buf_slice(&open.answer);
	if (grpc_next_frame(&rest, &bytes) == GRPC_FRAME_WHOLE)
		answer = grpc_unpack(PB_TYPE(answer), bytes, mem);
	buf_free(&open.answer);
	wakeup_deinit(&open.answered);
	return answer;
}

PbOrder hub_order_for(struct hub *hub, Pinfold__V1__Order__Kind kind, uint32_t peer_no)
{
	PbOrder order = PINFOLD__V1__ORDER__INIT;

	order.kind = kind;
	order.peer = peer_no;
	order.worker = fleet_route_of_peer(hub->fleet, peer_no).worker;
	return order;
}

enum worker_gc hub_order_gc(struct hub *hub, uint32_t peer_no, bool force)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = hub_order_for(hub, ORDER_KIND(COLLECT), peer_no);
	const PbAnswer *answer;

	order.force = force;
	answer = hub_ask(hub, &order, mem);
	return answer && answer->result <= WORKER_GC_BUSY ? answer->result : WORKER_GC_NO_PEER;
}

bool hub_order_verify(struct hub *hub, uint32_t peer_no, const struct verify_order *what)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = hub_order_for(hub, ORDER_KIND(VERIFY), peer_no);
	const PbAnswer *answer;

	order.deep = what->deep;
	order.cid = grpc_bytes(what->cid);
	order.owner = grpc_text(what->owner, mem);
	answer = hub_ask(hub, &order, mem);
	return answer && answer->result;
}
