#include "remote/agent/order_log.h"

#include "base/alloc.h"

struct logged_order {
	LIST_ENTRY(logged_order) link;
	uint64_t id, handle;
	int64_t taken_at;
	struct buf answer; /* one frame; empty: none */
};

static void drop_answer(struct order_log *log, struct logged_order *logged)
{
	log->bytes -= logged->answer.len;
	buf_free(&logged->answer);
}

void order_log_expire(struct order_log *log, int64_t now_us)
{
	for (struct logged_order *at = LIST_FIRST(&log->orders), *next; at; at = next) {
		next = LIST_NEXT(at, link);
		if (at->taken_at > now_us - ORDER_LOG_US)
			continue;
		LIST_REMOVE(at, link);
		drop_answer(log, at);
		xfree(at);
	}
}

void order_log_free(struct order_log *log)
{
	order_log_expire(log, INT64_MAX);
}

static struct logged_order *find(const struct order_log *log, uint64_t id)
{
	struct logged_order *at = LIST_FIRST(&log->orders);

	while (at && at->id != id)
		at = LIST_NEXT(at, link);
	return at;
}

/* The next order on a handle shows that the server has the answer to the previous one. */
static void acknowledge(struct order_log *log, uint64_t handle)
{
	struct logged_order *at = LIST_FIRST(&log->orders);

	while (at && at->handle != handle)
		at = LIST_NEXT(at, link);
	if (at)
		drop_answer(log, at);
}

bool order_log_take(struct order_log *log, const PbOrder *order, int64_t now_us, struct arena *mem,
		    PbAnswer **answer)
{
	struct logged_order *logged = order->id ? find(log, order->id) : NULL;
	struct slice rest, bytes;

	*answer = NULL;
	if (logged) {
		rest = buf_slice(&logged->answer);
		if (grpc_next_frame(&rest, &bytes) == GRPC_FRAME_WHOLE)
			*answer = grpc_unpack(PB_TYPE(answer), bytes, mem);
		return false;
	}
	if (order->handle)
		acknowledge(log, order->handle);
	if (!order->id) /* it has no answer, and is not repeated */
		return true;
	logged = xmalloc(sizeof(*logged));
	*logged = (struct logged_order){ .id = order->id,
					 .handle = order->handle,
					 .taken_at = now_us };
	LIST_INSERT_HEAD(&log->orders, logged, link);
	return true;
}

void order_log_answer(struct order_log *log, const PbAnswer *answer)
{
	struct logged_order *logged = find(log, answer->id);

	if (!logged || logged->answer.len > 0 || log->bytes + answer->lines.len > ORDER_LOG_BYTES)
		return;
	grpc_add_frame(&logged->answer, &answer->base);
	log->bytes += logged->answer.len;
}
