#include "remote/hub/orders.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/wakeup.h"
#include "kubo/exchange.h"
#include "remote/hub/routing.h"

#define ANSWER_US   (10 * US_PER_S) /* beyond the time that the worker may wait */
#define STEP_MS     1000
#define FLUSH_BYTES (512 * 1024) /* of an upload, in one order */
#define FLUSH_US    US_PER_S

struct open_order {
	LIST_ENTRY(open_order) link;
	const PbOrder *order;
	struct wakeup answered;
	struct buf answer; /* packed; under the hub's lock */
	bool has_answer;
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

/* NULL if the worker is unknown or does not answer. */
static const PbAnswer *ask(struct hub *hub, PbOrder *order, struct arena *mem)
{
	int64_t until = clock_mono_us(hub->options.clock) + order->wait_ms * US_PER_MS + ANSWER_US;
	struct open_order open = { .order = order };
	const PbAnswer *answer = NULL;
	struct slice rest, bytes;

	order->id = rand_u64(hub->options.rand);
	order->origin = hub->self;
	wakeup_init(&open.answered);
	pthread_mutex_lock(&hub->lock);
	LIST_INSERT_HEAD(&hub->open_orders, &open, link);
	pthread_mutex_unlock(&hub->lock);
	if (hub_route_order(hub, order))
		wakeup_wait(&open.answered, until);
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

static PbOrder order_for(struct hub *hub, Pinfold__V1__Order__Kind kind, uint32_t peer_no)
{
	PbOrder order = PINFOLD__V1__ORDER__INIT;

	order.kind = kind;
	order.peer = peer_no;
	order.worker = fleet_route_of_peer(hub->fleet, peer_no).worker;
	return order;
}

/* If this order is lost, the worker closes the handle after a time without orders. */
static void close_handle(struct hub *hub, uint64_t worker, uint64_t handle)
{
	PbOrder order = order_for(hub, ORDER_KIND(CLOSE), 0);

	order.worker = worker;
	order.handle = handle;
	(void)hub_route_order(hub, &order);
}

enum worker_gc hub_order_gc(struct hub *hub, uint32_t peer_no)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = order_for(hub, ORDER_KIND(COLLECT), peer_no);
	const PbAnswer *answer = ask(hub, &order, mem);

	return answer && answer->result <= WORKER_GC_BUSY ? answer->result : WORKER_GC_NO_PEER;
}

bool hub_order_verify(struct hub *hub, uint32_t peer_no)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = order_for(hub, ORDER_KIND(VERIFY), peer_no);
	const PbAnswer *answer = ask(hub, &order, mem);

	return answer && answer->result;
}

/* ---- calls ---- */

bool remote_call_step(struct remote_call *call, struct slice body, bool last, unsigned wait_ms,
		      struct arena *mem, struct slice *lines, struct err *err)
{
	PbOrder order = order_for(call->hub, ORDER_KIND(CALL), call->peer_no);
	const PbAnswer *answer;

	if (call->handle == 0) {
		call->handle = rand_u64(call->hub->options.rand) | 1;
		order.command = grpc_cstr(call->command);
		order.content_type = grpc_cstr(call->content_type ? call->content_type : "");
		order.idle_us = call->idle_us;
	}
	order.worker = call->worker;
	order.handle = call->handle;
	order.body = grpc_bytes(body);
	order.last = last;
	order.wait_ms = wait_ms;
	answer = ask(call->hub, &order, mem);
	if (!answer)
		return err_set(
			err, ERR_UNAVAILABLE,
			"the `pinfold worker` process that manages this node does not answer");
	*lines = grpc_slice(answer->lines);
	call->sending = answer->sending;
	call->done = answer->done;
	return !*answer->error ||
	       err_set(err, answer->refused ? ERR_INVALID : ERR_UNAVAILABLE, "%s", answer->error);
}

void remote_call_end(struct remote_call *call)
{
	if (call->handle != 0 && !call->done)
		close_handle(call->hub, call->worker, call->handle);
	call->done = true;
}

/* ---- loans, whose exchanges are relayed ---- */

struct remote_loan {
	struct kubo_relay relay;
	struct hub *hub;
	PbOrder order;
	char pin_name[KUBO_NAME_MAX + 1];
};

struct relayed {
	struct arena *mem;
	struct remote_call call;
	kubo_object_fn *each;
	void *ctx;
	struct buf body; /* not sent yet */
	int64_t flush_at;
};

static void *relay_open(struct kubo_relay *relay, const struct kubo_request *request)
{
	const struct remote_loan *loan = CONTAINER_OF(relay, struct remote_loan, relay);
	struct arena *mem = arena_new();
	struct relayed *r = arena_new_of(mem, struct relayed);

	*r = (struct relayed){
		.mem = mem,
		.call = { .hub = loan->hub,
			  .worker = loan->order.worker,
			  .peer_no = loan->order.peer,
			  .command = arena_printf(mem, "%s", request->command),
			  .content_type = request->content_type
						  ? arena_printf(mem, "%s", request->content_type)
						  : NULL,
			  .idle_us = request->idle_us },
		.each = request->each,
		.ctx = request->ctx,
	};
	return r;
}

static void give_lines(const struct relayed *r, struct slice lines)
{
	while (r->each && lines.len > 0) {
		struct slice line = slice_cut(&lines, '\n');
		json_auto_t *object = json_loadb((const char *)line.ptr, line.len, 0, NULL);

		if (json_is_object(object))
			r->each(r->ctx, object);
	}
}

static bool relay_write(void *arg, struct slice bytes, bool last, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct relayed *r = arg;
	int64_t now = clock_mono_us(r->call.hub->options.clock);

	buf_add_slice(&r->body, bytes);
	if (!last && r->body.len < FLUSH_BYTES && now < r->flush_at)
		return true;
	r->flush_at = now + FLUSH_US;
	while (!r->call.done) {
		struct slice lines = { 0 };
		bool ok = remote_call_step(&r->call, buf_slice(&r->body), last, STEP_MS, mem,
					   &lines, err);

		give_lines(r, lines);
		r->body.len = 0;
		if (!ok || (!last && !r->call.sending))
			return ok;
		arena_reset(mem);
	}
	r->body.len = 0;
	return true;
}

static void relay_free(void *arg)
{
	struct relayed *r = arg;

	remote_call_end(&r->call);
	buf_free(&r->body);
	arena_free(r->mem);
}

static void give_back(struct worker_loan *borrowed)
{
	struct remote_loan *loan = CONTAINER_OF(borrowed->kubo.relay, struct remote_loan, relay);

	close_handle(loan->hub, loan->order.worker, loan->order.handle);
	xfree(loan);
}

bool hub_lend(struct hub *hub, uint32_t peer_no, struct worker_loan *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbOrder order = order_for(hub, ORDER_KIND(LEND), peer_no);
	struct remote_loan *loan;
	const PbAnswer *answer;

	*out = (struct worker_loan){ 0 };
	order.handle = rand_u64(hub->options.rand);
	answer = ask(hub, &order, mem);
	if (!answer || !answer->result)
		return false;
	loan = xmalloc(sizeof(*loan));
	*loan = (struct remote_loan){ { relay_open, relay_write, relay_free }, hub, order };
	snprintf(loan->pin_name, sizeof(loan->pin_name), "%s", answer->pin_name);
	*out = (struct worker_loan){ .kubo.relay = &loan->relay,
				     .pin_name = loan->pin_name,
				     .give_back = give_back };
	return true;
}
